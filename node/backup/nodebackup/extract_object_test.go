package nodebackup

import (
	"bytes"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestAnExtractionChecksTheMD5OfEachPart(t *testing.T) {
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	data := make([]byte, 2*layout.BlockSize+5)
	rand.Read(data)
	p := metadata.Part{Size: int64(len(data)), ETag: md5.Sum(data), Layout: layout.Layout{Size: int64(len(data))}}
	o := &wantedObject{size: p.Size, parts: []metadata.Part{p}}
	d := &Dir{path: t.TempDir()}
	must(os.WriteFile(d.numbered(1, manifestSuffix), nil, 0o600))
	c := &Contents{dir: d, Backup: &Manifest{Summary: Summary{Number: 1, Nodes: 3}}}
	r, err := c.newObjectReader(func(int64) {})
	must(err)
	defer r.store.Close()
	if err := r.copy(t.Context(), io.Discard, o); skipReason(err) != SkipDamaged {
		t.Errorf("an absent part: %v", err)
	}

	drive, err := d.openForWriting(partsName)
	must(err)
	defer drive.Close()
	w, err := drive.Create(t.Context(), partChunkID(p.BackupRef(o.upload)), nil)
	must(err)
	for block := range slices.Chunk(slices.Concat(data, make([]byte, sha256.Size)), layout.BlockSize) {
		must(w.WriteBlock(block))
	}
	must(w.Commit())
	var got bytes.Buffer
	out := r.newPartOutput(t.Context(), &got)
	must(r.store.open())
	if must(r.copyPart(t.Context(), out, o, p)); !bytes.Equal(got.Bytes(), data) || !out.matches(p) {
		t.Error("the part differs")
	}

	p.ETag[0]++
	p.Size, p.Layout.Size = 1, 1
	w, err = drive.Create(t.Context(), partChunkID(p.BackupRef(o.upload)), nil)
	must(err)
	must(errors.Join(w.WriteBlock(make([]byte, 1+sha256.Size)), w.Commit(), r.store.open()))
	if err := r.copy(t.Context(), io.Discard, &wantedObject{parts: []metadata.Part{p}}); skipReason(err) != SkipDamaged {
		t.Errorf("a part with intact blocks and another MD5: %v", err)
	}

	must(os.Remove(d.numbered(1, manifestSuffix)))
	o.upload[0]++
	if err := r.copy(t.Context(), io.Discard, o); err == nil || skipReason(err) != "" {
		t.Errorf("a pruned backup must end the extraction: %v", err)
	}
}

func TestAnObjectWithoutPartsIsNotExtractedAsEmpty(t *testing.T) {
	for stub, want := range map[metadata.StubState]SkipReason{metadata.StubListed: SkipAtSource, metadata.NoStub: SkipDamaged} {
		o := metadata.Object{Size: 1}
		o.Stub = stub
		if err := new(objectReader).want(&o).check(); skipReason(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
