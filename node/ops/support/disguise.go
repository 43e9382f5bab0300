package support

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// disguise replaces names that users chose by hashes: equal names by equal ones, with a salt that
// nobody keeps. It finds a name as the value of one of nameFields, or in double quotes within any
// other text, as errors and events have it, or after a flag of a command.
type disguise struct{ salt string }

// newDisguise returns one whose hashes no other has.
func newDisguise() *disguise { return &disguise{salt: rand.Text()} }

var (
	nameFields = []string{"bucket", "key", "prefix", "user", "owner", "domain", "access_key_id", "provider", "session", "subject"}

	// A string of JSON, with the name of its field if it has one.
	jsonString = regexp.MustCompile(`("(\w+)": ?)?("(?:[^"\\]|\\.)*")`)
	// An argument of a suggested command, in a text or in a list.
	nameArgument = regexp.MustCompile(`((?:--(?:bucket|user|owner)|"kms",\s*"(?:grant|create)|run: partctl kms (?:grant|create)|` +
		`"lifecycle",\s*"set|partctl lifecycle set)(?: |",\s*"))([\w.@+/-]+)`)
	// The end of a text may be cut off.
	quoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*(?:"|\\?$)`)
	// The label with the name of a bucket or user.
	nameLabel = regexp.MustCompile(`(?m)^(partstore_quota_\w+\{(?:\w+="\w*",)*name=|partstore_(?:bucket|feed)_\w+\{bucket=)("(?:[^"\\]|\\.)*")`)
)

// JSON returns documents without names, and else as they were. A nil disguise keeps the names.
func (d *disguise) JSON(documents []byte) []byte {
	if d == nil {
		return documents
	}
	documents = nameArgument.ReplaceAllFunc(documents, func(match []byte) []byte {
		m := nameArgument.FindSubmatch(match)
		return slices.Concat(m[1], []byte(d.hash(string(m[2]))))
	})
	return jsonString.ReplaceAllFunc(documents, func(match []byte) []byte {
		m := jsonString.FindSubmatch(match)
		var text string
		if err := json.Unmarshal(m[3], &text); err != nil || slices.Contains(nameFields, string(m[2])) {
			text = d.hash(text)
		} else {
			text = quoted.ReplaceAllStringFunc(text, d.hashQuoted)
		}
		value, _ := json.Marshal(text) // every string can be
		return slices.Concat(m[1], value)
	})
}

// metrics returns metrics without the names in their labels. A nil disguise keeps the names.
func (d *disguise) metrics(text string) string {
	if d == nil {
		return text
	}
	return nameLabel.ReplaceAllStringFunc(text, func(match string) string {
		m := nameLabel.FindStringSubmatch(match)
		return m[1] + strconv.Quote(d.hashQuoted(m[2]))
	})
}

func (d *disguise) hashQuoted(text string) string {
	if name, err := strconv.Unquote(text); err == nil {
		text = name
	}
	return d.hash(text)
}

func (d *disguise) hash(name string) string {
	if name == "" {
		return ""
	}
	return fmt.Sprintf("#%.4x", sha256.Sum256([]byte(d.salt+name)))
}
