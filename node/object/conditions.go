package object

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Conditions holds the conditional headers of a request, such as If-Match. They apply either to the object that
// the request reads or to the source of a copy.
type Conditions struct {
	Match, NoneMatch               []string
	UnmodifiedSince, ModifiedSince string
}

// ReadConditions reads the conditional headers whose names start with prefix. The prefix is empty for the standard
// headers, and is for example "X-Amz-Copy-Source-" for the source of a copy.
func ReadConditions(h http.Header, prefix string) Conditions {
	return Conditions{
		Match: h[prefix+"If-Match"], NoneMatch: h[prefix+"If-None-Match"],
		UnmodifiedSince: h.Get(prefix + "If-Unmodified-Since"), ModifiedSince: h.Get(prefix + "If-Modified-Since"),
	}
}

// Judgement is the result of evaluating Conditions.
type Judgement uint8

// The results of Conditions.Judge.
const (
	Hold  Judgement = iota // all conditions hold
	Fail                   // If-Match or If-Unmodified-Since fails: status 412
	Fresh                  // If-None-Match or If-Modified-Since fails: status 304 for a read
)

// Judge evaluates the conditions for o. As RFC 9110, section 13.2.2, requires, a condition on entity tags
// overrides the corresponding condition on dates.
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

// matchesETag reports whether etag matches an entity tag in lists. Each element of lists is a comma-separated list
// of tags. Tags without quotes are accepted, because some responses contain unquoted tags, and clients send those
// back. A weak tag (W/"...") matches only if the argument `weak` is true.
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

// modifiedSince reports whether o was modified after date, the value of a conditional header. If date is empty or
// invalid, modifiedSince returns the argument `absent`. The header must be ignored in that case, so callers pass
// the value that makes their condition hold.
func modifiedSince(date string, o metadata.Object, absent bool) bool {
	t, err := http.ParseTime(date)
	if err != nil {
		return absent
	}
	return o.Modified.Truncate(time.Second).After(t)
}

// RangeHolds reports whether o satisfies condition, the value of an If-Range header: an entity tag or a date. An
// empty condition always holds.
func RangeHolds(condition string, o metadata.Object) bool {
	if condition == "" {
		return true
	}
	if t, err := http.ParseTime(condition); err == nil {
		return o.Modified.Truncate(time.Second).Equal(t)
	}
	return Unquote(condition) == o.ETag
}

// Unquote removes the quotes from an entity tag, if it has them.
func Unquote(tag string) string {
	if len(tag) >= 2 && tag[0] == '"' && tag[len(tag)-1] == '"' {
		return tag[1 : len(tag)-1]
	}
	return tag
}

// precheckCondition refuses a conditional write whose condition is already false, before the request body is read.
// This only saves work: the registry evaluates the condition again when it creates the object.
func (s *Service) precheckCondition(ctx context.Context, bucket, key string, i metadata.Condition) error {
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
