package catalog

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/disk"
)

func deltaOf(t testing.TB, base, backup []byte) []byte {
	t.Helper()
	var delta bytes.Buffer
	if err := verify.WriteBackupDelta(&delta, bytes.NewReader(base), bytes.NewReader(backup)); err != nil {
		t.Fatal(err)
	}
	return delta.Bytes()
}

// differentBackups returns several backups. Between any two of them, some rows are missing or have different
// values.
func differentBackups(t testing.TB) [][]byte {
	var empty bytes.Buffer
	if err := verify.WriteBackup(&empty, nil, testBackupInfo); err != nil {
		t.Fatal(err)
	}
	b := newVariedBench(t)
	varied := backupOf(t, b)
	b.must(b.copyOf("small", "copy"))
	return [][]byte{empty.Bytes(), backupOf(t, newStockedBench(t)), varied, backupOf(t, b)}
}

func TestADeltaRestoresItsBackup(t *testing.T) {
	backups := differentBackups(t)
	for i, base := range backups {
		for j, backup := range backups {
			var got bytes.Buffer
			delta := deltaOf(t, base, backup)
			if err := verify.ApplyBackupDelta(&got, bytes.NewReader(base), bytes.NewReader(delta)); err != nil || !bytes.Equal(got.Bytes(), backup) {
				t.Errorf("from backup %d to %d: %d bytes instead of %d, %v", i, j, got.Len(), len(backup), err)
			}
			other := backups[(i+1)%len(backups)]
			if err := verify.ApplyBackupDelta(io.Discard, bytes.NewReader(other), bytes.NewReader(delta)); !errors.Is(err, disk.ErrDamaged) {
				t.Errorf("the delta from backup %d to %d on another base: %v", i, j, err)
			}
		}
	}
}

func TestADamagedDeltaOrBaseIsRefused(t *testing.T) {
	testtier.Gate(t)
	backups := differentBackups(t)
	files := [2][]byte{backups[2], deltaOf(t, backups[2], backups[3])}
	for which, file := range files {
		for at := range file {
			flipped := bytes.Clone(file)
			flipped[at] ^= 1
			for _, bad := range [][]byte{flipped, file[:at]} {
				in := files
				in[which] = bad
				if err := verify.ApplyBackupDelta(io.Discard, bytes.NewReader(in[0]), bytes.NewReader(in[1])); !errors.Is(err, disk.ErrDamaged) {
					t.Fatalf("file %d, damaged at byte %d: %v", which, at, err)
				}
			}
		}
	}
}

func FuzzBackupDelta(f *testing.F) {
	backups := differentBackups(f)
	f.Add(deltaOf(f, backups[2], backups[3]))
	f.Fuzz(func(t *testing.T, delta []byte) {
		var out bytes.Buffer
		if verify.ApplyBackupDelta(&out, bytes.NewReader(backups[2]), bytes.NewReader(delta)) != nil {
			return
		}
		if err := verify.CheckBackup(&out); err != nil {
			t.Errorf("an accepted delta gives a damaged backup: %v", err)
		}
	})
}

func TestAScanLeavesOutPartsThatAreGarbage(t *testing.T) {
	b := newVariedBench(t)
	var keys []string
	attempts := map[layout.AttemptID]bool{}
	err := verify.ScanBackup(bytes.NewReader(backupOf(t, b)), verify.BackupVisitor{
		Part: func(_ layout.UploadID, l layout.Layout, g layout.Group) error {
			attempts[l.Attempt] = true
			return g.Check(l)
		},
		Version: func(o objects.Object) error {
			keys = append(keys, o.Key)
			return nil
		},
	})
	if err != nil || len(attempts) != 7 {
		t.Errorf("the scan has %d parts, want 5 and two appended ones; %v", len(attempts), err)
	}
	// The other parts were replaced, aborted, overwritten, or not listed when their upload was completed.
	for _, sequence := range []uint64{0, 3, 4, 10, 77} {
		if !attempts[b.attempt(sequence)] {
			t.Errorf("the scan lacks attempt %d", sequence)
		}
	}
	if want := []string{"copy", "done", "done\x00", "log", "small"}; !slices.Equal(keys, want) {
		t.Errorf("the scan has the objects %q, want %q", keys, want)
	}
}
