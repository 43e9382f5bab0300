package nodebackup

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Scheduled backups read the data of a directory in turn, so that each share is read once in verifyPeriod.
const (
	verifyPeriod = 30 * 24 * time.Hour
	shareCount   = 120
	sharePeriod  = verifyPeriod / shareCount
)

// catchUpTime is how long a run that is behind may read if that exceeds leastCatchUp. The backup waits meanwhile.
const catchUpTime = 30 * time.Minute

// leastCatchUp returns how many of the due shares a run reads however long that takes: those of two intervals.
func leastCatchUp(every time.Duration) int {
	return int((2*min(every, verifyPeriod) + sharePeriod - 1) / sharePeriod)
}

// shareOf is part of the directory's format.
func shareOf(id layout.ChunkID) int { return int(crc32.ChecksumIEEE(id.Attempt[:]) % shareCount) }

// rotation decides which shares a scheduled backup reads. A wrong clock can make it read more, but never less.
type rotation struct {
	Next    int                   `json:"next_share"`
	Owed    time.Duration         `json:"owed_ns"` // the time for which no share has been read yet
	LastRun time.Time             `json:"last_run"`
	Read    [shareCount]time.Time `json:"read"` // when the last complete read of each share began
}

func (r *rotation) valid() bool {
	return r.Next >= 0 && r.Next < shareCount && r.Owed >= 0 && r.Owed <= verifyPeriod
}

// begin returns the shares that a run must read, in order.
func (r *rotation) begin(now time.Time, every time.Duration) (due []int) {
	passed := min(max(every, now.Sub(r.LastRun)), verifyPeriod)
	r.Owed = min(r.Owed+passed, verifyPeriod)
	r.LastRun = now
	for i := range int(r.Owed / sharePeriod) {
		due = append(due, (r.Next+i)%shareCount)
	}
	return due
}

// advance moves on to the next share.
func (r *rotation) advance() {
	r.Next = (r.Next + 1) % shareCount
	r.Owed -= sharePeriod
}

// allReadSince returns the time since which every share has been read, or zero.
func (r *rotation) allReadSince() time.Time { return slices.MinFunc(r.Read[:], time.Time.Compare) }
