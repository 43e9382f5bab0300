package grants

import (
	"bytes"
	"encoding/json"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
)

// edit rewrites a JSON value. The functions below keep every byte that they do not replace.
type edit func(value []byte) ([]byte, error)

// members edits the members of an object, including repeated ones. choose returns nil for a member that stays.
func members(choose func(name string) edit) edit {
	return func(value []byte) ([]byte, error) { return splice(value, '{', choose) }
}

// field edits the members with a name in any letter case, which is how the parsers match it.
func field(name string, change edit) edit {
	return members(func(found string) edit {
		if strings.EqualFold(found, name) {
			return change
		}
		return nil
	})
}

// each edits the elements of a list, or a value that stands alone.
func each(change edit) edit {
	return func(value []byte) ([]byte, error) {
		if value[0] != '[' {
			return change(value)
		}
		return splice(value, '[', func(string) edit { return change })
	}
}

// texts edits a string, or the strings of a list.
func texts(change func(string) string) edit {
	return each(func(value []byte) ([]byte, error) {
		var text strictjson.Text // conditions also take numbers and booleans
		if string(value) == "null" {
			return value, nil
		}
		if err := json.Unmarshal(value, &text); err != nil || change(string(text)) == string(text) {
			return value, err
		}
		return json.Marshal(change(string(text)))
	})
}

// splice edits the children of a value that begins with open, and returns any other value unchanged.
func splice(value []byte, open json.Delim, choose func(name string) edit) (out []byte, _ error) {
	d := json.NewDecoder(bytes.NewReader(value))
	if first, err := d.Token(); err != nil || first != open {
		return value, err
	}
	copied := 0
	for d.More() {
		var name string
		if open == '{' {
			token, err := d.Token()
			if err != nil {
				return nil, err
			}
			name, _ = token.(string)
		}
		var child json.RawMessage
		if err := d.Decode(&child); err != nil {
			return nil, err
		}
		if change := choose(name); change != nil {
			changed, err := change(child)
			if err != nil {
				return nil, err
			}
			end := int(d.InputOffset())
			out, copied = append(append(out, value[copied:end-len(child)]...), changed...), end
		}
	}
	return append(out, value[copied:]...), nil
}
