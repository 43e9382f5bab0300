package catalog

import (
	"bytes"
	"io"
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

func backupWithInventory(t testing.TB, b *bench, unit backupinventory.Unit) []byte {
	t.Helper()
	info := testBackupInfo
	info.Index = b.index
	var out bytes.Buffer
	if err := verify.WriteBackupWithInventory(&out, b.DB, info, unit, func() error { return nil }); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

type listedInventory struct {
	summary  backupinventory.Summary
	parts    []backupinventory.Part
	chunks   []backupinventory.ChunkSet
	versions []backupinventory.Version
}

func appendEntry[T any](to *[]T) func(T) error {
	return func(entry T) error {
		*to = append(*to, entry)
		return nil
	}
}

func listInventory(t testing.TB, backup []byte, unit backupinventory.Unit) (all listedInventory) {
	t.Helper()
	v := backupinventory.Visitor{Part: appendEntry(&all.parts), Version: appendEntry(&all.versions)}
	if unit == backupinventory.Chunks {
		v.Part, v.Chunks = nil, appendEntry(&all.chunks)
	}
	err := verify.ScanInventory(io.MultiReader(bytes.NewReader(backup)), v)
	if err == nil {
		all.summary, err = verify.SummarizeBackup(bytes.NewReader(backup))
	}
	if err != nil {
		t.Fatal(err)
	}
	if len(all.summary.Keys) == 0 {
		all.summary.Keys = nil
	}
	return all
}

func TestAnInventorySaysWhatTheRowsSay(t *testing.T) {
	b := newVariedBench(t)
	plain := backupOf(t, b)
	plainReport, _ := verifyBytes(plain)
	for _, unit := range []backupinventory.Unit{backupinventory.Parts, backupinventory.Chunks} {
		want := listInventory(t, plain, unit)
		if len(want.parts)+len(want.chunks) != 7 || len(want.versions) != 5 || want.summary.Objects != 5 || want.summary.FromNode {
			t.Errorf("derived %+v, want 7 parts of 5 objects", want)
		}
		want.summary.FromNode = true
		backup := backupWithInventory(t, b, unit)
		if got := listInventory(t, backup, unit); !reflect.DeepEqual(got, want) {
			t.Errorf("the inventory of %s is\n%+v, want\n%+v", unit, got, want)
		}
		if report, err := verifyBytes(backup); err != nil || !reflect.DeepEqual(report, plainReport) {
			t.Errorf("the inventory of %s changes the verification: %+v, %v", unit, report, err)
		}
	}
}

func TestADeltaHasOnlyTheChangesOfAnInventory(t *testing.T) {
	b := newVariedBench(t)
	plainBase, base := backupOf(t, b), backupWithInventory(t, b, backupinventory.Chunks)
	b.must(b.copyOf("small", "copy"))
	next := backupWithInventory(t, b, backupinventory.Chunks)
	delta := deltaOf(t, base, next)
	if more := len(delta) - len(deltaOf(t, plainBase, backupOf(t, b))); more > 200 {
		t.Errorf("the inventory adds %d bytes for one object", more)
	}
	var got bytes.Buffer
	if err := verify.ApplyBackupDelta(&got, bytes.NewReader(base), bytes.NewReader(delta)); err != nil || !bytes.Equal(got.Bytes(), next) {
		t.Errorf("%d bytes instead of %d, %v", got.Len(), len(next), err)
	}
}

func FuzzPartLocator(f *testing.F) {
	parts := listInventory(f, backupOf(f, newVariedBench(f)), backupinventory.Parts).parts
	for _, p := range parts {
		f.Add(p.Locator)
	}
	want, err := verify.LocatePart(parts[0])
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, locator []byte) {
		got, err := verify.LocatePart(backupinventory.Part{Ref: parts[0].Ref, Locator: locator})
		same := got.ETag == want.ETag && got.Number == want.Number && got.Layout.Size == want.Layout.Size
		if err == nil && (!same || len(got.Layout.Slots) == 0) {
			t.Errorf("located %+v, want %+v", got, want)
		}
	})
}
