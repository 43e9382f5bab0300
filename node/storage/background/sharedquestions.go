package background

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/storage/repair"
)

// After a request that freed nothing, the next one waits restFactor times as long as it took, up to maxRest.
const (
	restFactor = 10
	maxRest    = 250 * time.Millisecond
)

// sharedQuestions lets all who want room on the same drive share one request, so that a flood of uploads to a full
// cluster costs little. The zero value is ready.
type sharedQuestions struct {
	byDrive sync.Map // from layout.DriveID to *sharedQuestion
}

type sharedQuestion struct {
	turn        *semaphore.Weighted // guards the other fields
	began, next time.Time
	room        repair.Room
}

// ask returns the result of a request that began after ask was called, and so has seen every earlier delete.
func (qs *sharedQuestions) ask(ctx context.Context, drive layout.DriveID, request func() repair.Room) repair.Room {
	arrived := time.Now()
	found, _ := qs.byDrive.LoadOrStore(drive, &sharedQuestion{turn: semaphore.NewWeighted(1)})
	q, _ := found.(*sharedQuestion)
	if q.turn.Acquire(ctx, 1) != nil {
		return repair.Room{}
	}
	defer q.turn.Release(1)
	if q.began.After(arrived) {
		return q.room
	}
	if tick.Sleep(ctx, time.Until(q.next)) != nil {
		return repair.Room{}
	}
	began := time.Now()
	room := request()
	if ctx.Err() == nil { // otherwise the result says nothing about the drive
		q.began, q.room = began, room
	}
	if !room.Freed {
		q.next = time.Now().Add(min(restFactor*time.Since(began), maxRest))
	}
	return room
}
