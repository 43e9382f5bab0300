package s3

import (
	"bytes"
	"encoding/xml"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
)

var awkwardTexts = append(slices.Sorted(maps.Values(hostile.Texts)),
	"plain/key", `"`, "'", "&amp;", "<", "]]>", "\t\r\n", "\x00", "\x7f", "\u0085", "é", "\ufffd", "\ufffe", "\uffff", "\U0010ffff", "\xed\xa0\x80", "\xe2\x82")

// fillRandomly sets every field, so a field that the direct encoder lacks fails the test.
func fillRandomly(t *testing.T, r *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		var text []byte
		for range r.IntN(4) {
			if r.IntN(2) == 0 {
				text = append(text, byte(r.Uint32()))
			} else {
				text = append(text, awkwardTexts[r.IntN(len(awkwardTexts))]...)
			}
		}
		v.SetString(string(text))
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Int, reflect.Int64:
		v.SetInt(r.Int64() >> r.IntN(64))
	case reflect.Pointer:
		if r.IntN(2) == 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fillRandomly(t, r, v.Elem())
		}
	case reflect.Slice:
		n := r.IntN(4)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			fillRandomly(t, r, v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "XMLName" {
				fillRandomly(t, r, v.Field(i))
			}
		}
		if v.Type() == reflect.TypeFor[listedHeader]() {
			v.Field(0).SetString(elementName(metaPrefix + v.Field(0).String()))
		}
	default:
		t.Fatalf("cannot fill a %s", v.Type())
	}
}

// MarshalXML is the reference for versionItem.encode: struct tags cannot choose between two elements.
func (v versionItem) MarshalXML(e *xml.Encoder, _ xml.StartElement) error {
	type head struct {
		Key       string
		VersionID string `xml:"VersionId"`
		IsLatest  bool
	}
	h := head{v.Key, v.VersionID, v.IsLatest}
	if v.DeleteMarker {
		return e.EncodeElement(struct {
			head
			LastModified string
			Owner        *user
		}{h, v.LastModified, v.Owner}, xml.StartElement{Name: xml.Name{Local: "DeleteMarker"}})
	}
	return e.EncodeElement(struct {
		Key       string // hides the one in objectItem
		VersionID string `xml:"VersionId"`
		IsLatest  bool
		objectItem
	}{h.Key, h.VersionID, h.IsLatest, v.objectItem}, xml.StartElement{Name: xml.Name{Local: "Version"}})
}

// MarshalXML is the reference for elements that are named after headers.
func (m userMetadata) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	var all struct{ Headers []detail }
	for _, h := range m {
		all.Headers = append(all.Headers, detail{xml.Name{Local: h.Name}, h.Value})
	}
	return e.EncodeElement(all, start)
}

func TestListingsAreEncodedAsByEncodingXML(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	r := testrand.New(t)
	for range 1000 {
		for _, l := range []listing{new(objectList), new(versionList)} {
			fillRandomly(t, r, reflect.ValueOf(l).Elem())
			want, err := xml.Marshal(l)
			if err != nil {
				t.Fatal(err)
			}
			var got xmlBuffer
			if l.encode(&got); !bytes.Equal(got.Bytes(), want) {
				t.Fatalf("got  %q\nwant %q", got.Bytes(), want)
			}
		}
	}
}

func TestEveryPairOfBytesIsEscapedAsByEncodingXML(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	for pair := range 1 << 16 {
		text := []byte{'a', byte(pair >> 8), byte(pair), 'z'}
		var want bytes.Buffer
		if err := xml.EscapeText(&want, text); err != nil {
			t.Fatal(err)
		}
		if got := appendEscaped(nil, string(text)); !bytes.Equal(got, want.Bytes()) {
			t.Fatalf("%q: got %q, want %q", text, got, want.Bytes())
		}
	}
}
