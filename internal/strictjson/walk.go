package strictjson

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
)

// A Value is one value of a JSON document, as Walk presents it.
type Value struct {
	// Name is the name of the value in its object, spelled as in the tag of the struct field if there
	// is one. It is "" for the whole document and for the elements of an array.
	Name string
	// Type is the Go type that the value would be decoded into. It is nil if the enclosing struct has
	// no field of that name. Inside a value that does not fit its own type, it is the type any.
	Type reflect.Type
	// Token is the value itself, or the opening json.Delim of an object or array. A number is a json.Number.
	Token json.Token
	// Depth is the number of objects and arrays that enclose the value.
	Depth int
	// Repeated is true if an earlier member of the same object has the same Name.
	Repeated bool
}

// Walk calls visit for the values of a valid JSON document that would be decoded into type t, in the
// order in which they appear. It visits the contents of an object or array only if visit returns true
// for it. Walk stops at the first error of visit, and returns that error.
//
// A struct field is found only by the name in its json tag. Like encoding/json, Walk ignores letter
// case in the names of fields, but not in the keys of maps.
func Walk(text []byte, t reflect.Type, visit func(Value) (descend bool, err error)) error {
	w := walker{json.NewDecoder(bytes.NewReader(text)), visit, map[reflect.Type][]reflect.StructField{}}
	w.decoder.UseNumber() // a number may be too large for a float64
	return w.value(Value{Type: t})
}

type walker struct {
	decoder *json.Decoder
	visit   func(Value) (bool, error)
	fields  map[reflect.Type][]reflect.StructField // caches reflect.VisibleFields, which allocates
}

// value reads the next value of the document. The caller has set all fields of v but Token.
func (w walker) value(v Value) (err error) {
	if v.Token, err = w.decoder.Token(); err != nil {
		return err
	}
	descend, err := w.visit(v)
	if _, nested := v.Token.(json.Delim); err != nil || !nested {
		return err
	}
	t := v.Type
	if t == nil {
		t = reflect.TypeFor[any]()
	}
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	seen := map[string]bool{}
	for w.decoder.More() {
		inner := Value{Type: reflect.TypeFor[any](), Depth: v.Depth + 1}
		if v.Token == json.Delim('{') {
			key, err := w.decoder.Token()
			if err != nil {
				return err
			}
			name, _ := key.(string)
			inner.Name, inner.Type = w.member(t, name)
			inner.Repeated, seen[inner.Name] = seen[inner.Name], true
		} else if t.Kind() == reflect.Slice {
			inner.Type = t.Elem()
		}
		if descend {
			err = w.value(inner)
		} else {
			err = w.decoder.Decode(new(json.RawMessage))
		}
		if err != nil {
			return err
		}
	}
	_, err = w.decoder.Token() // the closing bracket
	return err
}

// member returns Value.Name and Value.Type for a member of an object that would be decoded into t.
func (w walker) member(t reflect.Type, name string) (string, reflect.Type) {
	if t.Kind() == reflect.Map {
		return name, t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return name, reflect.TypeFor[any]()
	}
	if w.fields[t] == nil {
		w.fields[t] = reflect.VisibleFields(t)
	}
	for _, f := range w.fields[t] {
		if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); strings.EqualFold(tag, name) {
			return tag, f.Type
		}
	}
	return name, nil
}
