package chunkstore

import (
	"context"
	"sync"

	"github.com/partstore/partstore/internal/layout"
)

// This file marks the writes that store lost data again from a backup. They take the place of a rebuild, so they
// may use the space that drives keep from uploads.

type repairKey struct{}

// MarkRepair returns a context whose writes belong to a repair.
func MarkRepair(ctx context.Context) context.Context {
	return context.WithValue(ctx, repairKey{}, new(sync.Map))
}

// IsRepair reports whether ctx comes from MarkRepair.
func IsRepair(ctx context.Context) bool { return ExhaustedDrives(ctx) != nil }

// ExhaustedDrives returns the drives of NoteExhausted, or nil if ctx is not marked.
func ExhaustedDrives(ctx context.Context) *sync.Map {
	drives, _ := ctx.Value(repairKey{}).(*sync.Map)
	return drives
}

// NoteExhausted keeps later writes with a marked context away from a drive that had no space even for them.
func NoteExhausted(ctx context.Context, drive layout.DriveID) {
	if drives := ExhaustedDrives(ctx); drives != nil {
		drives.Store(drive, true)
	}
}
