package catalog

import (
	"reflect"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

func crc32Of(text string) objects.Checksum {
	h := checksum.CRC32.New()
	h.Write([]byte(text))
	return objects.Checksum{Algorithm: checksum.CRC32, Sum: h.Sum(nil)}
}

// A completed object gets the optional fields of its upload. Its checksum is computed from the checksums of the
// parts, with the algorithm that the upload selected.
func TestCompleteKeepsTheOptionalFieldsOfTheUpload(t *testing.T) {
	tests := []struct {
		name  string
		want  objects.Checksum // the upload's checksum algorithm
		parts []objects.Checksum
		sum   string // the object's checksum; "" for none
	}{
		{"full object", objects.Checksum{Algorithm: checksum.CRC32}, []objects.Checksum{crc32Of("hello"), crc32Of("world")}, "+esgrQ=="},
		{"composite", objects.Checksum{Algorithm: checksum.CRC32, Composite: true}, []objects.Checksum{crc32Of("hello"), crc32Of("world")}, "wpn7tg=="},
		{"none is wanted", objects.Checksum{}, []objects.Checksum{crc32Of("hello"), crc32Of("world")}, ""},
		{"one part has none", objects.Checksum{Algorithm: checksum.CRC32}, []objects.Checksum{crc32Of("hello"), {}}, ""},
		{"another algorithm", objects.Checksum{Algorithm: checksum.CRC32C}, []objects.Checksum{crc32Of("hello"), crc32Of("world")}, ""},
		{"not to be had", objects.Checksum{Algorithm: checksum.SHA1}, []objects.Checksum{{Algorithm: checksum.SHA1, Sum: make([]byte, 20)}}, ""},
	}
	for i, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			b := newStockedBench(t)
			ref := objects.UploadRef{Bucket: "b", Key: "k", ID: testUpload(1)}
			has := objects.Optional{Checksum: tc.want, Tags: objects.Tags{"a": "1"}, Owner: "me", DataKey: []byte{1, 2}, PublicRead: true, UploadACL: "public-read"}
			b.must(&objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Optional: has}})
			complete := objects.CompleteUpload{UploadRef: ref}
			for n, sum := range tc.parts {
				p := testPart(layout.PartNumber(n), 5, b.attempt(uint64(n)))
				if n < len(tc.parts)-1 {
					p = testPart(layout.PartNumber(n), txn.MinPartSize, b.attempt(uint64(n)))
				}
				p.Checksum = sum
				b.must(commitOf(ref, p))
				complete.Parts = append(complete.Parts, objects.CompletePart{Number: p.Number})
			}
			var o objects.Object
			r := b.must(&objects.CompleteUploadCommand{Request: testRequest(uint64(100 + i)), CompleteUpload: complete})
			if err := codec.Decode(r.Payload, o.Code); err != nil {
				t.Fatal(err)
			}
			if got := checksum.Encode(o.Checksum.Sum); got != tc.sum || tc.sum != "" && o.Checksum.Composite != tc.want.Composite {
				t.Errorf("checksum %+v, %s; want %q", o.Checksum, got, tc.sum)
			}
			o.Checksum = has.Checksum
			if !reflect.DeepEqual(o.Optional, has) {
				t.Errorf("the object has %+v; its upload had %+v", o.Optional, has)
			}
		})
	}
}

// A copy gets the tags and the owner from its command, and the checksum and data key from its source. An append
// removes the checksum.
func TestOptionalFieldsOfCopiesAndAppends(t *testing.T) {
	b := newStockedBench(t)
	has := objects.Optional{Checksum: crc32Of("hello"), Tags: objects.Tags{"a": "1"}, Owner: "me", DataKey: []byte{1, 2}, PublicRead: true}
	b.must(&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "k", ID: testUpload(1), Part: testPart(0, 5, b.attempt(1)), Optional: has}})
	optional := func(key string) objects.Optional {
		t.Helper()
		o, err := findObject(b.DB, "b", key)
		if err != nil {
			t.Fatal(err)
		}
		return o.Optional
	}

	b.must(b.copyOf("k", "plain"))
	if got, want := optional("plain"), (objects.Optional{Checksum: has.Checksum, DataKey: has.DataKey}); !reflect.DeepEqual(got, want) {
		t.Errorf("a copy has %+v, want %+v", got, want)
	}
	other := b.copyOf("k", "other")
	other.Optional = objects.Optional{Checksum: objects.Checksum{Algorithm: checksum.SHA1, Sum: make([]byte, 20)}, Tags: objects.Tags{"b": "2"}, Owner: "you", DataKey: []byte{3}}
	b.must(other)
	if got := optional("other"); !reflect.DeepEqual(got, other.Optional) {
		t.Errorf("a copy has %+v, and was given %+v", got, other.Optional)
	}

	b.must(b.appendOf("log", 2, 5))
	given := b.moveOf("log", "log")
	given.Optional = has
	b.must(given)
	b.must(b.appendOf("log", 2, 0))
	if got := optional("log"); !reflect.DeepEqual(got, has) {
		t.Errorf("nothing was appended, and there is %+v", got)
	}
	b.must(b.appendOf("log", 2, 5))
	has.Checksum, has.PublicRead = objects.Checksum{}, false
	if got := optional("log"); !reflect.DeepEqual(got, has) {
		t.Errorf("after an append there is %+v, want %+v", got, has)
	}
}

// Earlier releases cannot decode a SHA-512 checksum, so no command may carry one before cluster version 7.
func TestSHA512NeedsVersion7(t *testing.T) {
	for algorithm, want := range map[checksum.Algorithm]txn.Version{checksum.SHA256: txn.Version2, checksum.SHA512: txn.Version7} {
		sum := objects.Checksum{Algorithm: algorithm, Sum: algorithm.New().Sum(nil)}
		part := testPart(1, 5, layout.AttemptID{})
		part.Checksum = sum
		for _, code := range []func(*codec.Coder){
			(&objects.CommitPart{Part: part}).Code,
			(&objects.PutObjectCommand{PutObject: objects.PutObject{Part: part, Optional: objects.Optional{Checksum: sum}}}).Code,
			(&objects.CreateUpload{Upload: objects.Upload{Optional: objects.Optional{Checksum: objects.Checksum{Algorithm: algorithm, Composite: true}}}}).Code,
		} {
			var c codec.Coder
			if code(&c); txn.Version(c.Needs) != want {
				t.Errorf("a command with %v needs version %d, want %d", algorithm, c.Needs, want)
			}
		}
	}
}

// The second byte of flags needs cluster version 7, and each value has only one encoding. The decoder refuses
// flags that are unknown, or whose field is missing.
func TestSecondByteOfFlags(t *testing.T) {
	for encoded, want := range map[string]*objects.Optional{
		"\x80\x01":             {PublicRead: true},
		"\x88\x03\x01o\x03acl": {Owner: "o", PublicRead: true, UploadACL: "acl"},
		"\x80":                 nil,
		"\x80\x00":             nil,
		"\x80\x02\x00":         nil,
		"\x80\x05":             nil,
		"\xa0\x01":             nil,
		"\xc0\x01":             nil,
	} {
		var got objects.Optional
		err := codec.Decode([]byte(encoded), got.CodeAlone)
		if want == nil {
			if err == nil {
				t.Errorf("%q decodes as %+v", encoded, got)
			}
			continue
		}
		var c codec.Coder
		if want.CodeAlone(&c); err != nil || !reflect.DeepEqual(got, *want) || string(c.Buf) != encoded || txn.Version(c.Needs) != txn.Version7 {
			t.Errorf("%q decodes as %+v, %v; %+v encodes as %q and needs version %d", encoded, got, err, want, c.Buf, c.Needs)
		}
	}
}

// Each value must have only one encoding, so the decoder refuses a flag that has no meaning in the command.
func TestMeaninglessFlagIsRefused(t *testing.T) {
	owner := objects.Optional{Owner: "o"} // encoded as three bytes: the flags, a length and a letter
	for _, cmd := range []txn.Command{&objects.CreateUpload{Upload: objects.Upload{Optional: owner}}, &objects.CreateHiddenUpload{Upload: objects.Upload{Optional: owner}}} {
		enc, err := EncodeCommand(cmd)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := DecodeCommand(enc.Command); err != nil {
			t.Errorf("%T: %v", cmd, err)
		}
		enc.Command[len(enc.Command)-3] |= byte(objects.FlagOwn)
		if got, _, err := DecodeCommand(enc.Command); err == nil {
			t.Errorf("with a flag more: decoded %+v", got)
		}
	}
}
