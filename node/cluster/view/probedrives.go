package view

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object"
)

// responseTimeout is how long Unresponsive waits for a drive.
const responseTimeout = 5 * time.Second

// Unresponsive tests each of the drives, and returns those that fail or do not respond in time. Nothing else
// shows that an idle drive is broken.
func (tr *Tracker) Unresponsive(ctx context.Context, drives []layout.DriveID) (silent []layout.DriveID) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	trial := tr.probeFunc(writeOrRead)
	results := fanout.Map(drives, func(id layout.DriveID) error {
		done := make(chan error, 1)
		go func() { done <- trial(ctx, id) }() // This goroutine blocks for as long as a local drive hangs.
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	for i, err := range results {
		if err != nil {
			silent = append(silent, drives[i])
		}
	}
	return silent
}

// writeOrRead makes a trial write. If the drive is full or fenced, it reads the headers of some chunks instead.
func writeOrRead(ctx context.Context, s chunkstore.Store, id layout.AttemptID) error {
	err := object.TrialWrite(ctx, s, id)
	if !errors.Is(err, chunkstore.ErrFull) && !errors.Is(err, chunkstore.ErrFenced) {
		return err
	}
	const sample = 4
	chunks, err := s.List(ctx, layout.ChunkID{}, sample)
	if len(chunks) > 0 && !slices.ContainsFunc(chunks, func(c chunkstore.Info) bool { return c.Size >= 0 }) {
		return chunkstore.ErrCorrupt
	}
	return err
}
