package replicate

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// StampName is the name of the user metadata that identifies a copy at the destination.
const StampName = "partstore-source"

// StampSize is the length of that metadata's value.
const StampSize = 16 + 1 + 8 + 1 + 16 + 1 + 8

const stampHeader = "X-Amz-Meta-Partstore-Source"

// stamp says what a copy was made from. It lets a retry recognize a copy whose response was lost,
// and keeps deletes away from objects that others wrote. Its strings are in hex.
type stamp struct {
	source  string // the feed ID
	key     string // a client's copy to another key keeps the metadata, but is not ours
	content string // what only a new upload can change
	state   string // the tags and lock at the time of the upload
	change  uint64 // the number of the source's change that wrote its data; 0 if that is unknown
}

// A stamp with a change number packs its last three fields (content, state and change) into the 24 characters that
// content and state take in hex. Destination stores and earlier releases leave no space for a longer stamp.
var packing = base64.NewEncoding("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.")

const (
	packedSize  = 18 // bytes: 8 of content, 3 of state, and 7 of change
	stateDigits = 6  // that a packed stamp keeps
	maxChange   = 1<<56 - 1
)

func newStamp(feed metadata.FeedID, o *metadata.Object) stamp {
	return stamp{
		source:  feedText(feed),
		key:     hash(8, o.Key),
		content: hash(16, o.ID.String(), o.Modified.UnixNano(), o.ETag, o.Size, map[string]string(o.Headers)),
		state:   stateHash(o),
	}
}

// hasState reports whether the copy was made with the tags and lock that o has now.
func (s stamp) hasState(o *metadata.Object) bool {
	return s.state != "" && strings.HasPrefix(stateHash(o), s.state)
}

func stateHash(o *metadata.Object) string {
	return hash(8, map[string]string(o.Tags), int64(o.Lock.Mode), o.Lock.Until.Unix(), o.Lock.Hold == metadata.HoldOn)
}

// parseStamp reads the stamp of an object at the destination. ok is false if replication did not
// write the object under this key.
func parseStamp(text, key string) (s stamp, ok bool) {
	if len(text) != StampSize {
		return s, false
	}
	f := strings.Split(text, "-")
	if len(f) != 4 || f[1] != hash(8, key) {
		return s, false
	}
	s = stamp{source: f[0], key: f[1], content: f[2], state: f[3]}
	if len(s.content) != len(s.state) {
		return s, true
	}
	b, err := packing.DecodeString(s.content + s.state)
	if err != nil || len(b) != packedSize {
		return stamp{}, false
	}
	s.content, s.state, s.change = hex.EncodeToString(b[:8]), hex.EncodeToString(b[8:11]), binary.BigEndian.Uint64(b[10:])&maxChange
	return s, true
}

func (s stamp) String() string {
	if s.change != 0 && s.change <= maxChange {
		b, _ := hex.DecodeString(s.content + s.state[:stateDigits]) // hash has written them
		text := packing.EncodeToString(append(b, binary.BigEndian.AppendUint64(nil, s.change)[1:]...))
		s.content, s.state = text[:len(text)/2], text[len(text)/2:]
	}
	return s.source + "-" + s.key + "-" + s.content + "-" + s.state
}

// hash returns some hex digits of a hash of strings, numbers, booleans and maps of strings. Its
// results are stored at destinations, so a change would copy every object again.
func hash(digits int, values ...any) string {
	h := sha256.New()
	for _, v := range values {
		switch v.(type) {
		case string, map[string]string:
			fmt.Fprintf(h, "%x;", v) // fmt sorts the keys of a map
		default:
			fmt.Fprintf(h, "%v;", v)
		}
	}
	return hex.EncodeToString(h.Sum(nil))[:digits]
}
