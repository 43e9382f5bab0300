package journal

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// benchLog creates a journal with n entries of about 300 bytes each. It returns the directory, the owner and the
// open journal.
func benchLog(b *testing.B, n int) (string, codec.Owner, *opened) {
	b.Helper()
	dir, owner := newDir(b)
	o, err := openDir(dir, owner)
	if err != nil {
		b.Fatal(err)
	}
	for first := 1; first <= n; first += 500 {
		var batch []*raft.Log
		for i := first; i < first+500; i++ {
			batch = append(batch, benchEntry(uint64(i)))
		}
		if err := errors.Join(o.Log.StoreLogs(batch), o.Votes.SetUint64([]byte(keyTerm), 1)); err != nil {
			b.Fatal(err)
		}
	}
	return dir, owner, o
}

func benchEntry(index uint64) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: make([]byte, 297)}
}

// BenchmarkAppend compares an append to plain bbolt with an append to Log, which also computes a checksum,
// validates bbolt's pages and updates the witness file.
func BenchmarkAppend(b *testing.B) {
	b.Run("bbolt", func(b *testing.B) {
		store, err := openBolt(filepath.Join(b.TempDir(), LogName))
		if err != nil {
			b.Fatal(err)
		}
		defer store.Close()
		for i := uint64(1); b.Loop(); i++ {
			if err := store.StoreLog(benchEntry(i)); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("checked", func(b *testing.B) {
		_, _, o := benchLog(b, 0)
		defer o.Close()
		for i := uint64(1); b.Loop(); i++ {
			if err := o.Log.StoreLog(benchEntry(i)); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkCheckPath measures the page validation that precedes an append, in a log of 20,000 entries.
func BenchmarkCheckPath(b *testing.B) {
	_, _, o := benchLog(b, 20000)
	defer o.Close()
	l := o.log.(*boltLog)
	for b.Loop() {
		m, err := l.current()
		if err == nil {
			err = l.file.checkPath(m, logsBucket, indexKey(1<<40))
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkOpenLog measures opening a log of 20,000 entries, which reads and verifies all of them.
func BenchmarkOpenLog(b *testing.B) {
	dir, owner, o := benchLog(b, 20000)
	if err := o.Close(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		o, err := openDir(dir, owner)
		if err != nil {
			b.Fatal(err)
		}
		if err := o.Close(); err != nil {
			b.Fatal(err)
		}
	}
}
