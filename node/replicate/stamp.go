package replicate

import (
	"crypto/sha256"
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
// and keeps deletes away from objects that others wrote. All fields are in hex.
type stamp struct {
	source  string // the feed ID
	key     string // a client's copy to another key keeps the metadata, but is not ours
	content string // what only a new upload can change
	state   string // the tags and lock at the time of the upload
}

func newStamp(feed metadata.FeedID, o *metadata.Object) stamp {
	return stamp{
		source:  feedText(feed),
		key:     hash(8, o.Key),
		content: hash(16, o.ID.String(), o.Modified.UnixNano(), o.ETag, o.Size, map[string]string(o.Headers)),
		state:   stateHash(o),
	}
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
	return stamp{f[0], f[1], f[2], f[3]}, true
}

func (s stamp) String() string { return s.source + "-" + s.key + "-" + s.content + "-" + s.state }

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
