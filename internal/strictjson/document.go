package strictjson

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
)

// This file helps to parse JSON documents from clients strictly, with errors that name the position.

// Syntax says where and why a document is not valid JSON, or returns "" if it is.
func Syntax(document []byte) string {
	if json.Valid(document) {
		return ""
	}
	for _, mark := range []string{"\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"} {
		if bytes.HasPrefix(document, []byte(mark)) {
			return "it begins with a byte-order mark; save it as UTF-8 without one"
		}
	}
	syntax := new(json.SyntaxError)
	errors.As(json.Unmarshal(document, new(struct{})), &syntax)
	before := document[:max(syntax.Offset-1, 0)]
	line, column := bytes.Count(before, []byte("\n"))+1, len(before)-bytes.LastIndexByte(before, '\n')
	return fmt.Sprintf("line %d, column %d: %v", line, column, syntax)
}

// IsUnicode reports whether every string of a valid document is Unicode text. encoding/json silently turns invalid UTF-8,
// and half of a surrogate pair, into U+FFFD, so that a name would mean another one.
func IsUnicode(document []byte) bool {
	return jsontext.Value(document).IsValid(jsontext.AllowDuplicateNames(true))
}

// Field says which field an error of encoding/json is about, without the names of Go types.
func Field(err error) string {
	if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) {
		if wrong.Field == "" {
			return "expected an object, not a JSON " + wrong.Value
		}
		return fmt.Sprintf("the field %q has the wrong type (%s)", wrong.Field, wrong.Value)
	}
	return fmt.Sprintf("%.200s", strings.TrimPrefix(err.Error(), "json: "))
}

// RepeatedField returns the first field that one object of a valid document has twice, in
// any letter case, or "". encoding/json would keep only the last. Objects are searched down to
// the given depth, where the outermost has depth 1 and arrays do not count.
func RepeatedField(document []byte, depth int) string {
	var open []map[string]bool
	start, end := 0, 0 // of the last string
	for i := 0; i < len(document); i++ {
		switch document[i] {
		case '"':
			for start, i = i, i+1; i < len(document) && document[i] != '"'; i++ {
				if document[i] == '\\' {
					i++
				}
			}
			end = i + 1
		case '{':
			open = append(open, nil)
		case '}':
			open = open[:len(open)-1]
		case ':':
			var name string
			if len(open) > depth || json.Unmarshal(document[start:end], &name) != nil {
				continue
			}
			seen := &open[len(open)-1]
			if (*seen)[strings.ToLower(name)] {
				return name
			}
			if *seen == nil {
				*seen = map[string]bool{}
			}
			(*seen)[strings.ToLower(name)] = true
		}
	}
	return ""
}

// Text is a string. Numbers and truth values may stand without quotes.
type Text string

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(b []byte) error {
	switch b[0] {
	case '"':
		return json.Unmarshal(b, (*string)(t))
	case '{', '[', 'n':
		return fmt.Errorf("expected a string, not %.100s", b)
	}
	*t = Text(b)
	return nil
}

// Members calls f with each member of an object, also with those that have one name.
func Members(b []byte, f func(name string, value json.RawMessage) error) error {
	d := json.NewDecoder(bytes.NewReader(b))
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') {
		return fmt.Errorf("expected an object, not %.100s", b)
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return err
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return err
		}
		if err := f(name.(string), value); err != nil {
			return err
		}
	}
	return nil
}
