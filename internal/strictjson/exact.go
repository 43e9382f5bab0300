package strictjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
)

// An Ambiguity says why a valid document would be decoded to something that its author may not have meant. It quotes no value.
type Ambiguity string

func (a Ambiguity) Error() string { return string(a) }

// maxUnknownMembers limits the memory that Exact needs for their names.
const maxUnknownMembers = 100_000

// Exact returns an Ambiguity if a valid document has a string that is not Unicode, or would set a field or map key of v twice.
// It does not look for repeats inside values of type any, or of a type with its own UnmarshalJSON.
func Exact(text []byte, v any) error {
	if !IsUnicode(text) {
		return Ambiguity("it is not valid UTF-8 text")
	}
	unknown := 0
	return Walk(text, reflect.TypeOf(v), func(v Value) (descend bool, err error) {
		switch {
		case v.Repeated:
			return false, Ambiguity(fmt.Sprintf("the member %.64q appears twice", v.Name))
		case v.Type != nil:
			return v.Type.Kind() != reflect.Interface && !decodesItself(v.Type), nil
		}
		if unknown++; unknown > maxUnknownMembers {
			return false, Ambiguity("it has too many unknown members")
		}
		return false, nil
	})
}

func decodesItself(t reflect.Type) bool {
	unmarshaler := reflect.TypeFor[json.Unmarshaler]()
	return t.Implements(unmarshaler) || reflect.PointerTo(t).Implements(unmarshaler)
}

// Unmarshal is Decode followed by Exact.
func Unmarshal(text []byte, v any) error {
	if err := Decode(bytes.NewReader(text), v); err != nil {
		return err
	}
	return Exact(text, v)
}
