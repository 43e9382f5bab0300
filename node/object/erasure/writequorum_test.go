package erasure

import (
	"testing"
	"time"
)

func TestStragglers(t *testing.T) {
	const hedge, stall = 500 * time.Millisecond, 10 * time.Second
	now := time.Now()
	ago := func(d time.Duration, owed int) *chunkWriter {
		return &chunkWriter{last: now.Add(-d), due: 5, done: 5 - owed}
	}
	failed := func() *chunkWriter { c := ago(time.Hour, 3); c.err = errBroken; return c }
	tests := []struct {
		name   string
		chunks []*chunkWriter
		want   []int
	}{
		{"all idle", []*chunkWriter{ago(0, 0), ago(time.Hour, 0), ago(time.Hour, 0)}, nil},
		{"one behind, and on time", []*chunkWriter{ago(time.Second, 0), ago(time.Second, 0), ago(400*time.Millisecond, 2)}, nil},
		{"one behind and silent", []*chunkWriter{ago(time.Second, 0), ago(time.Second, 0), ago(time.Second, 2)}, []int{2}},
		{"silent, but the others only just finished", []*chunkWriter{ago(100*time.Millisecond, 0), ago(time.Second, 0), ago(time.Second, 2)}, nil},
		{"all slow", []*chunkWriter{ago(time.Second, 1), ago(time.Second, 1), ago(time.Second, 0)}, nil},
		{"all stalled", []*chunkWriter{ago(stall, 1), ago(stall, 1), ago(time.Second, 1)}, []int{0, 1}},
		{"failed ones do not count", []*chunkWriter{failed(), ago(time.Second, 0), ago(time.Second, 1)}, nil},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			got := stragglers(tc.chunks, 2, hedge, stall, now)
			if len(got) != len(tc.want) {
				t.Fatalf("%d stragglers, want %v", len(got), tc.want)
			}
			for i, l := range got {
				if l != tc.chunks[tc.want[i]] {
					t.Errorf("straggler %d is another chunk than %d", i, tc.want[i])
				}
			}
		})
	}
}

type movedAt time.Time

func (m movedAt) QueueMoved() time.Time { return time.Time(m) }

func TestAChunkInAMovingQueueIsNotLate(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		waited, moved time.Duration
		late          int
	}{{time.Second, time.Millisecond, 0}, {time.Second, time.Second, 1}, {3 * time.Second, time.Millisecond, 1}} {
		all := []*chunkWriter{{last: now.Add(-c.waited)}, {last: now.Add(-c.waited), due: 1, drive: movedAt(now.Add(-c.moved))}}
		if late := stragglers(all, 1, time.Second/2, time.Minute, now); len(late) != c.late {
			t.Errorf("%+v: %d chunks are late", c, len(late))
		}
	}
}

func TestAChunkOnABusyDriveIsWaitedFor(t *testing.T) {
	now := time.Now()
	for _, tc := range []struct {
		waited        time.Duration
		busy, dropped bool
	}{{time.Minute, true, false}, {time.Minute, false, true}, {time.Hour, true, true}} {
		for quorum := 1; quorum <= 2; quorum++ {
			late := &chunkWriter{last: now.Add(-tc.waited), due: 1, cancel: func() {}}
			ws := chunkWriters{
				quorum: quorum, hedge: time.Second, stall: 30 * time.Second,
				all: []*chunkWriter{{last: late.last}, late}, busy: func(int) bool { return tc.busy },
			}
			ws.abandonStragglers(now)
			if (late.err != nil) != tc.dropped {
				t.Errorf("%+v with a quorum of %d: %v", tc, quorum, late.err)
			}
		}
	}
}

func TestWritesWaitLongerOnlyIfMostChunksAreSlow(t *testing.T) {
	for second, want := range map[time.Duration]time.Duration{time.Millisecond: time.Second / 2, time.Second: 4 * time.Second} {
		e := New(Config{})
		ws := chunkWriters{all: []*chunkWriter{{longest: time.Minute}, {longest: time.Millisecond}, {longest: second}}}
		median, _ := ws.longestSteps()
		for range minSamples {
			e.medianWrites.learn(median)
		}
		if got := e.writeHedge(); got != want {
			t.Errorf("with a median step of %s, writes wait %s, want %s", second, got, want)
		}
	}
}
