package catalog

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// wideBucket is an existing kind of command with a new field that needs a future cluster version. Both encoding
// and decoding must report that version.
type wideBucket struct{ objects.CreateBucket }

func (x *wideBucket) Code(c *codec.Coder) {
	txn.Needs(c, txn.Known+1)
	x.CreateBucket.Code(c)
}

func TestANewValueNeedsItsVersion(t *testing.T) {
	enc, err := EncodeCommand(&wideBucket{objects.CreateBucket{Bucket: objects.Bucket{Name: "b"}}})
	if err != nil || enc.Needs != txn.Known+1 {
		t.Fatalf("encodeCommand: needs %d, %v", enc.Needs, err)
	}
	c := &codec.Coder{Buf: enc.Command[2:], Decoding: true}
	if err := c.DecodeAll((&wideBucket{}).Code); err != nil || txn.Version(c.Needs) != txn.Known+1 {
		t.Errorf("decoded: needs %d, %v", c.Needs, err)
	}
	if v := kindSince(txn.Kind(250)); v != txn.Never {
		t.Errorf("a kind without a version needs %d", v)
	}
}

// A bucket setting in a newer format needs the cluster version that added the format. Other documents need only
// version 1.
func TestALaterFormNeedsItsVersion(t *testing.T) {
	for document, want := range map[string]txn.Version{"": txn.Version1, "{}": txn.Version1, string(rune(objects.LaterForm)) + "{}": txn.Version2, string(rune(objects.PolicyForm)) + "{}": txn.Version7} {
		cmd := &feeds.ChangeSetting{Bucket: "b", Setting: objects.SettingPolicy, Document: []byte(document)}
		enc, err := EncodeCommand(cmd)
		_, decoded, err2 := DecodeCommand(enc.Command)
		if err != nil || err2 != nil || enc.Needs != want || decoded != want {
			t.Errorf("%q: needs %d, decoded %d, %v, %v; want %d", document, enc.Needs, decoded, err, err2, want)
		}
	}
}

// Rows or a log entry from a newer cluster version than this binary supports take the copy out of service. They
// must not be reported as damage.
func TestANewerRegistryNeedsANewerBinary(t *testing.T) {
	b := newBench(t)
	b.must(&RaiseVersion{To: txn.Known})
	b.Meta.Format = txn.FormatOf(txn.Known)
	b.Begin()
	_, err := b.ApplyBatch(txn.EncodeBatch(txn.CommandBatch{Commands: [][]byte{mustEncode(t, &RaiseVersion{To: txn.Known + 1})}}))
	if !errors.Is(err, txn.ErrNewer) || errors.Is(err, disk.ErrDamaged) {
		t.Errorf("an entry that raises the version above the known = %v, want ErrNewer", err)
	}
	if err := b.Abandon(); err != nil {
		t.Fatal(err)
	}
	value, err := codec.Encode(b.Meta.Code)
	if err != nil {
		t.Fatal(err)
	}
	value[0]++
	var m txn.Meta
	if err := txn.NewerError(codec.Decode(value, m.Code)); !errors.Is(err, txn.ErrNewer) {
		t.Errorf("rows of a later version = %v, want ErrNewer", err)
	}
}

func mustEncode(t *testing.T, cmd txn.Command) []byte {
	t.Helper()
	enc, err := EncodeCommand(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return enc.Command
}

// Pebble must write the on-disk format that released binaries can read, even if the library supports a newer one.
func TestPebbleWritesTheFormatOfTheVersion(t *testing.T) {
	if got := memDB(t, vfs.NewMem()).FormatMajorVersion(); got != 24 {
		t.Errorf("rows are of Pebble's format %d; binaries of version 1 read 24", got)
	}
}
