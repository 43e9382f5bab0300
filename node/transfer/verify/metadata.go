package verify

import (
	"fmt"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const (
	userPrefix = "x-amz-meta-"
	// replicationStamp is the metadata that replication adds to a copy in an ordinary bucket.
	replicationStamp = userPrefix + "partstore-source"
	// maxNamed limits the metadata and the tags that one finding names.
	maxNamed = 5
)

// headerValues has the content headers and the user metadata of an object, by their S3 names in lower case.
type headerValues map[string]string

// set stores a value in a form that does not depend on the store that has returned it.
func (v headerValues) set(name, value string) {
	if decoded, err := new(mime.WordDecoder).DecodeHeader(value); err == nil { // Amazon encodes text that is not ASCII
		value = decoded
	}
	switch value = strings.TrimSpace(value); name {
	case replicationStamp:
		return
	case "content-type":
		if value = strings.ToLower(strings.ReplaceAll(value, " ", "")); value == "application/octet-stream" || value == "binary/octet-stream" {
			return // what stores return for an object without a type
		}
	case "expires":
		if at, err := http.ParseTime(value); err == nil {
			value = at.UTC().Format(http.TimeFormat)
		}
	}
	if value != "" {
		v[name] = value
	}
}

func ourMetadata(o *metadata.Object) headerValues {
	v := headerValues{}
	for _, name := range s3header.Stored {
		v.set(name, o.Headers[name])
	}
	for name, value := range object.Attributes(o.Headers).User() {
		v.set(userPrefix+name, value)
	}
	return v
}

func theirMetadata(h http.Header) headerValues {
	v := headerValues{}
	for name, values := range h {
		if name = strings.ToLower(name); strings.HasPrefix(name, userPrefix) || s3header.IsStored(name) {
			v.set(name, strings.Join(values, ","))
		}
	}
	return v
}

// differentNames describes the names that have different values. It leaves out the values, because
// the permission to compare a bucket does not include reading them.
func differentNames(what string, ours, theirs map[string]string) (found []string) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(ours)), maps.Keys(theirs))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		a, here := ours[name]
		b, there := theirs[name]
		if here != there {
			found = append(found, fmt.Sprintf("%s %.80q exists only %s", what, name, side(here)))
		} else if a != b {
			found = append(found, fmt.Sprintf("%s %.80q is different", what, name))
		}
	}
	if more := len(found) - maxNamed; more > 0 {
		found = append(found[:maxNamed], words.More(more))
	}
	return found
}

func hasLockHeaders(h http.Header) bool {
	return h.Get("X-Amz-Object-Lock-Mode") != "" || strings.EqualFold(h.Get("X-Amz-Object-Lock-Legal-Hold"), "ON")
}

// inForce returns the parts of a lock that still protect an object. Stores refuse a retention that
// has ended, so copies lack it.
func inForce(l metadata.Lock, now time.Time) (active metadata.Lock) {
	if l.Mode != 0 && l.Until.After(now) {
		active.Retention = l.Retention
	}
	if l.Hold == metadata.HoldOn {
		active.Hold = l.Hold
	}
	return active
}

// differentLocks describes how two locks differ. With stricter, the target may have the longer or
// stronger retention: replication never shortens one, and the target may have a default.
func differentLocks(ours, theirs metadata.Lock, now time.Time, stricter bool) (found []string) {
	ours, theirs = inForce(ours, now), inForce(theirs, now)
	shortfall := ours.Until.Sub(theirs.Until)
	same := ours.Mode == theirs.Mode && shortfall.Abs() < time.Second // some stores keep whole seconds
	if covered := theirs.Mode >= ours.Mode && shortfall < time.Second; !same && (!stricter || !covered) {
		found = append(found, fmt.Sprintf("the retention is %s here, and %s at the target", retention(ours), retention(theirs)))
	}
	if ours.Hold != theirs.Hold {
		found = append(found, "the legal hold is on only "+side(ours.Hold == metadata.HoldOn))
	}
	return found
}

func retention(l metadata.Lock) string {
	if l.Mode == 0 {
		return "none"
	}
	return fmt.Sprintf("%s until %s", l.Mode, l.Until.UTC().Format(time.RFC3339))
}
