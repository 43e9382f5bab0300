package vfs

import (
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// syncSamples is how many syncs must all be slow, because a busy SSD has slow ones too.
	syncSamples = 6
	// adviceBytes is Linux's default read-ahead size. It may cut a longer request short.
	adviceBytes = 128 << 10
)

// Medium times a few syncs, because most virtual drives claim to be rotational.
func (f *osFile) Medium() (Medium, error) {
	claimed := f.claimedMedium()
	block := AlignedBuffer(Align)
	for i := int64(0); i < syncSamples && claimed != Fast; i++ {
		began := time.Now()
		// Each block is new, so that the file system must write its metadata too.
		if n, _ := f.WriteAt(block, (i+1)<<16); n < len(block) {
			break // the drive is full, so its claim stands
		}
		if err := f.Sync(); err != nil || time.Since(began) < SlowSync {
			return Fast, err
		}
	}
	return claimed, nil
}

// claimedMedium returns what sysfs says about the file's device, or Slow if it says nothing.
func (f *osFile) claimedMedium() Medium {
	var st unix.Stat_t
	if f.control("fstat", func(fd int) error { return unix.Fstat(fd, &st) }) != nil {
		return Slow
	}
	for _, queue := range []string{"queue", "../queue"} { // of a whole drive, or of a partition's drive
		flag, _ := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/%s/rotational", unix.Major(st.Dev), unix.Minor(st.Dev), queue))
		switch strings.TrimSpace(string(flag)) {
		case "0":
			return Fast
		case "1":
			return Spinning
		}
	}
	return Slow
}

// ReadAhead ignores errors, which the read that follows reports.
func (f *osFile) ReadAhead(start, end int64) {
	_ = f.control("fadvise", func(fd int) (err error) {
		err = unix.Fadvise(fd, start, end-start, unix.FADV_WILLNEED) // one request, if the drive allows it
		for at := start &^ (Align - 1); at < end && err == nil; at += adviceBytes {
			err = unix.Fadvise(fd, at, min(adviceBytes, end-at), unix.FADV_WILLNEED)
		}
		return err
	})
}

// Evict ignores errors, which only leave the range cached.
func (f *osFile) Evict(start, end int64) {
	_ = f.control("fadvise", func(fd int) error { return unix.Fadvise(fd, start, end-start, unix.FADV_DONTNEED) })
}
