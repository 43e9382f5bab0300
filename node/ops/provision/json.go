package provision

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"

	"github.com/partstore/partstore/internal/strictjson"
)

// sameJSON reports whether two documents differ only in white space and the order of fields.
func sameJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	x, y := decodeJSON(a), decodeJSON(b)
	return x != nil && reflect.DeepEqual(x, y)
}

// decodeJSON returns nil if the document is invalid, or repeats a field that decoding would drop.
func decodeJSON(document []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(document))
	d.UseNumber()
	if !json.Valid(document) || strictjson.RepeatedField(document, math.MaxInt) != "" || d.Decode(&v) != nil {
		return nil
	}
	return v
}
