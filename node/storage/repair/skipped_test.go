package repair

import (
	"context"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// soon is the virtual time in which a Healer must react.
const soon = 10 * time.Second

// runHealer runs the Healer of a drive without periodic passes, and waits for its first pass.
func (b *walkBench) runHealer(drive int) *Healer {
	h := b.routines[drive].Healer
	h.cfg.Interval = 24 * time.Hour
	var running sync.WaitGroup
	running.Go(func() { _ = h.Run(b.t.Context()) }) // never fails
	b.t.Cleanup(running.Wait)
	time.Sleep(soon)
	return h
}

// setOnline is like up, but is safe while a Healer runs.
func (b *healBench) setOnline(online bool, drives ...int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.view = &layout.View{Groups: b.view.Groups, Drives: maps.Clone(b.view.Drives)}
	for _, i := range drives {
		b.up(i, online)
	}
}

// skip commits a part without its chunk on a drive, and tells the drive's Healer.
func (b *walkBench) skip(drive int) {
	b.putWithout(drive)
	b.noticeLast(drive)
}

func (b *walkBench) noticeLast(drive int) {
	p := b.parts[len(b.parts)-1]
	b.routines[drive].Notice(metadata.Shortfall{Upload: p.Upload, Number: p.Number})
}

func TestSkippedChunksAreHealedSoon(t *testing.T) {
	const drive = 2
	outage := func(drives ...int) func(*walkBench) {
		return func(b *walkBench) {
			b.runHealer(drive)
			b.putWithout(drive)
			b.setOnline(false, drives...)
			b.noticeLast(drive)
			time.Sleep(time.Hour)
			b.setOnline(true, drives...)
		}
	}
	for name, arrange := range map[string]func(*walkBench){
		"after an outage of the drive":   outage(drive),
		"after an outage of the sources": outage(0, 1),
		"after a restart": func(b *walkBench) {
			b.putWithout(drive)
			b.runHealer(drive)
		},
		"during a long pass": func(b *walkBench) {
			h := b.runHealer(drive)
			h.turn.Lock()
			b.t.Cleanup(h.turn.Unlock)
			b.skip(drive)
		},
		"after failures that the view does not show": func(b *walkBench) {
			b.runHealer(drive)
			b.putWithout(drive)
			b.stores[drive].offline.Store(true)
			b.noticeLast(drive)
			time.Sleep(8 * time.Second)
			b.stores[drive].offline.Store(false)
		},
		"if the queue is full": func(b *walkBench) {
			b.runHealer(drive).skipped.parts = make([]partID, maxSkipped)
			b.skip(drive)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newWalkBench(t, metadata.Version7)
				b.fill(3)
				arrange(b)
				time.Sleep(soon)
				if _, sum := b.routines[drive].Last(); sum.Rebuilt != 1 {
					t.Errorf("rebuilt %d chunks, want 1", sum.Rebuilt)
				}
				b.wantWhole()
				if swept, retried := b.registry.swept.Load(), b.registry.pending.Load(); swept > 0 || retried > 20 {
					t.Errorf("scanned %d parts, and read the index %d times", swept, retried)
				}
			})
		})
	}
}

func TestNarrowPartsAreReencodedWhenTheDriveReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newWalkBench(t, metadata.Version7)
		p := b.putUnder(b.r, layout.Scheme{Data: 2, Parity: 2}, layout.SmallPartSize+1)
		first := int(p.Layout.Slots[0])
		other := (first + 1) % len(b.stores)
		h := b.runHealer(first)
		b.setOnline(false, other)
		b.commit(p)
		h.Notice(metadata.Shortfall{Narrow: true})
		time.Sleep(time.Minute)
		if read := b.registry.pending.Load(); read > 0 {
			t.Errorf("read %d parts while none could be re-encoded", read)
		}
		b.setOnline(true, other)
		time.Sleep(soon)
		if _, sum := h.Last(); sum.Widened != 1 {
			t.Errorf("re-encoded %d parts, want 1", sum.Widened)
		}
	})
}

func TestAnImpairedDriveLeavesTheWindowToOthers(t *testing.T) {
	for _, state := range []layout.DriveStatus{{}, {Alive: true, Pace: layout.PaceSlow}, {Alive: true, Pace: layout.PaceStalled}} {
		synctest.Test(t, func(t *testing.T) {
			b, pacer := newRewriteBench(t), &Pacer{}
			hung, sound := b.healer(0), b.healer(1)
			getsTurn := func(h *Healer) bool {
				h.cfg.Pacer, h.cfg.Clients = pacer, always(slowedClients)
				ctx, cancel := context.WithTimeout(t.Context(), soon)
				defer cancel()
				_, err := h.takeTurn(ctx, critical, somePart)
				return err == nil
			}
			if !getsTurn(hung) || getsTurn(sound) {
				t.Fatal("the window is not 1")
			}
			b.view.Drives[driveID(0)] = state
			if getsTurn(hung) {
				t.Error("the impaired drive got a second turn")
			}
			if !getsTurn(sound) {
				t.Error("the other drive got no turn")
			}
		})
	}
}
