package catalog

import (
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/codec"
)

func TestTargetEncodingIsStable(t *testing.T) {
	target := access.Target{
		Name: "n", Type: access.TargetKafka, URL: "u", Users: []string{"a", "b"}, OnFull: access.OnFullBlock, CA: "c", Sealed: []byte{1, 2},
		Topic: "t", JetStream: true, SASL: "s", Bucket: "B", Region: "r", AccessKeyID: "k", Bandwidth: 300,
	}
	const want = "\x01n\x05kafka\x01u\x05block\x01t\x01s\x01B\x01r\x01k\x02\x01a\x01b\x01c\x02\x01\x02\x01\xac\x02"
	if got, err := codec.Encode(target.Code); err != nil || string(got) != want || string(access.ItemKey(target.ItemID())) != "Itn" {
		t.Errorf("row %q is\n%s%v", access.ItemKey(target.ItemID()), hex.Dump(got), err)
	}
	var back access.Target
	if err := codec.Decode([]byte(want), back.Code); err != nil || !reflect.DeepEqual(back, target) {
		t.Errorf("decoded %+v, %v", back, err)
	}
}
