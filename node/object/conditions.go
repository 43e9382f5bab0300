package object

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Conditions are the If- headers of a request, of what it reads or of the
// source of a copy.
type Conditions struct {
	Match, NoneMatch               []string
	UnmodifiedSince, ModifiedSince string
}

// ReadConditions reads the headers that begin so, "" for those of the request itself.
func ReadConditions(h http.Header, prefix string) Conditions {
	return Conditions{
		Match: h[prefix+"If-Match"], NoneMatch: h[prefix+"If-None-Match"],
		UnmodifiedSince: h.Get(prefix + "If-Unmodified-Since"), ModifiedSince: h.Get(prefix + "If-Modified-Since"),
	}
}

// Judgement is what conditions say of an object.
type Judgement uint8

// What conditions may say.
const (
	Hold  Judgement = iota // all of them do
	Fail                   // the object is not the one that was meant
	Fresh                  // the object is what the client already has
)

// Judge follows RFC 9110, 13.2.2: entity tags come before dates.
func (c Conditions) Judge(o metadata.Object) Judgement {
	switch {
	case given(c.Match):
		if !matchesETag(c.Match, o.ETag, false) {
			return Fail
		}
	case modifiedSince(c.UnmodifiedSince, o, false):
		return Fail
	}
	switch {
	case given(c.NoneMatch):
		if matchesETag(c.NoneMatch, o.ETag, true) {
			return Fresh
		}
	case !modifiedSince(c.ModifiedSince, o, true):
		return Fresh
	}
	return Hold
}

func given(lists []string) bool { return len(lists) > 0 && lists[0] != "" }

// matchesETag looks for etag in lists of entity tags. Tags without quotes count
// too: clients send back what other answers gave them. A weak tag matches only
// where weak says so.
func matchesETag(lists []string, etag string, weak bool) bool {
	for tag := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		tag = strings.TrimSpace(tag)
		if tag == "*" {
			return true
		}
		if rest, isWeak := strings.CutPrefix(tag, "W/"); isWeak {
			if !weak {
				continue
			}
			tag = rest
		}
		if Unquote(tag) == etag {
			return true
		}
	}
	return false
}

// modifiedSince reports whether o changed after a date of an If- header.
// Without a date that can be read the header does not count, and the answer is
// absent.
func modifiedSince(date string, o metadata.Object, absent bool) bool {
	t, err := http.ParseTime(date)
	if err != nil {
		return absent
	}
	return o.Modified.Truncate(time.Second).After(t)
}

// RangeHolds judges If-Range, which is an entity tag or a date, "" if it is not given.
func RangeHolds(condition string, o metadata.Object) bool {
	if condition == "" {
		return true
	}
	if t, err := http.ParseTime(condition); err == nil {
		return o.Modified.Truncate(time.Second).Equal(t)
	}
	return Unquote(condition) == o.ETag
}

// Unquote takes an entity tag with or without its quotes.
func Unquote(tag string) string {
	if len(tag) >= 2 && tag[0] == '"' && tag[len(tag)-1] == '"' {
		return tag[1 : len(tag)-1]
	}
	return tag
}

// foresee refuses a write whose condition does not hold now, before its payload is taken.
// It only spares the work: the registry decides again when the object is to be made.
func (s *Service) foresee(ctx context.Context, bucket, key string, i metadata.Condition) error {
	if i.Kind == 0 {
		return nil
	}
	if err := s.cfg.Registry.Require(metadata.Version2); err != nil {
		return err
	}
	switch o, err := s.cfg.Registry.Object(ctx, bucket, key); {
	case errors.Is(err, metadata.ErrObjectNotFound):
		return i.Judge(nil)
	case err != nil:
		return err
	default:
		return i.Judge(&o)
	}
}
