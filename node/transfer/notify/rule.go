package notify

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Limits of a bucket's configuration.
const (
	MaxRules     = 100
	maxEvents    = 64   // per rule or stream
	maxGlobs     = 200  // per bucket; each is compared with every key
	maxIDBytes   = 255  // as at Amazon
	maxKeyBytes  = 1024 // of a prefix, suffix or glob
	maxWildcards = 16   // in a prefix or suffix
)

// ErrInvalid is the kind of every refusal of a rule or a stream's filter.
var ErrInvalid = errors.New("invalid notification configuration")

// Kind says how a rule was written. The values are part of the stored format.
type Kind string

// The three elements of the S3 API, and a rule of the QingStor API.
const (
	Queue    Kind = "queue"
	Topic    Kind = "topic"
	Function Kind = "function"
	QingStor Kind = "qingstor"
)

// Rule says which changes go to a target. It keeps what the client wrote, so that its API can
// return the same. The JSON names are part of the stored format.
type Rule struct {
	ID          string   `json:"id"`
	Kind        Kind     `json:"kind"`
	Destination string   `json:"destination"` // an ARN; a QingStor client gives a URL, which is not stored
	Events      []string `json:"events"`
	Filters     []Filter `json:"filters,omitempty"` // S3 only: all must match
	Globs       []string `json:"globs,omitempty"`   // QingStor only: one must match

	// SetBy is the grantee who put the rule, if that is not the bucket's owner. The target must stay
	// granted to both. It is stored from cluster version 8 on.
	SetBy string `json:"set_by,omitempty"`
}

// Filter is the prefix or the suffix that a key must have.
type Filter struct {
	Name  string `json:"name"` // "prefix" or "suffix", in any case
	Value string `json:"value"`
}

func (f Filter) isPrefix() bool { return strings.EqualFold(f.Name, "prefix") }

// matches reports whether a key passes the filter. With wildcards, a star stands for any text.
func (f Filter) matches(key string, wildcards bool) bool {
	wildcards = wildcards && strings.Contains(f.Value, "*")
	switch {
	case wildcards && f.isPrefix():
		return policy.NewEffort().Like(f.Value+"*", key)
	case wildcards:
		return policy.NewEffort().Like("*"+f.Value, key)
	case f.isPrefix():
		return strings.HasPrefix(key, f.Value)
	}
	return strings.HasSuffix(key, f.Value)
}

// isMinIO reports whether the rule's filters, events and payload follow MinIO's conventions.
func (r *Rule) isMinIO() bool { return strings.HasPrefix(r.Destination, minioARN) }

// wildcards returns the largest number of wildcards in one of the rule's S3 filters.
func (r *Rule) wildcards() (n int) {
	if r.isMinIO() {
		for _, f := range r.Filters {
			n = max(n, strings.Count(f.Value, "*"))
		}
	}
	return n
}

// eventName returns the S3 name of a change for this rule. MinIO reports an expiry like any other
// delete, so its rules get Amazon's name only if they ask for it.
func (r *Rule) eventName(e metadata.FeedEntry) string {
	name := s3Event(e)
	if kind, expiry := strings.CutPrefix(name, expiredGroup); expiry && r.isMinIO() && !hasS3Event(r.Events, name) {
		return removedGroup + kind
	}
	return name
}

// matches reports whether the rule asks for a change.
func (r *Rule) matches(e metadata.FeedEntry) bool {
	if r.Kind == QingStor {
		return slices.Contains(r.Events, qingStorEvents[e.Type].rule) &&
			(len(r.Globs) == 0 || slices.ContainsFunc(r.Globs, func(glob string) bool { return policy.NewEffort().Glob(glob, e.Key) }))
	}
	for _, f := range r.Filters {
		if !f.matches(e.Key, r.isMinIO()) {
			return false
		}
	}
	return hasS3Event(r.Events, r.eventName(e))
}

// check validates everything but the destination.
func (r *Rule) check() error {
	switch {
	case len(r.ID) > maxIDBytes:
		return object.Refuse(ErrInvalid, "The ID of a notification rule can have at most %d bytes", maxIDBytes)
	case len(r.Events) == 0 || len(r.Events) > maxEvents:
		return object.Refuse(ErrInvalid, "A notification rule must have 1 to %d events", maxEvents)
	case r.wildcards() > maxWildcards:
		return object.Refuse(ErrInvalid, "A prefix or suffix can have at most %d wildcards", maxWildcards)
	}
	checkEvent := checkS3Event
	if r.Kind == QingStor {
		checkEvent = checkQingStorEvent
	}
	for _, event := range r.Events {
		if err := checkEvent(event); err != nil {
			return err
		}
	}
	return cmp.Or(checkFilters(r.Filters), checkGlobs(r.Globs))
}

func checkFilters(filters []Filter) error {
	for i, f := range filters {
		switch {
		case !f.isPrefix() && !strings.EqualFold(f.Name, "suffix"):
			return object.Refuse(ErrInvalid, "Unknown filter name %.100q. Use prefix or suffix.", f.Name)
		case slices.ContainsFunc(filters[:i], func(other Filter) bool { return other.isPrefix() == f.isPrefix() }):
			return object.Refuse(ErrInvalid, "A notification rule can have only one %s filter", strings.ToLower(f.Name))
		case len(f.Value) > maxKeyBytes:
			return object.Refuse(ErrInvalid, "A prefix or suffix can have at most %d bytes", maxKeyBytes)
		}
	}
	return nil
}

func checkGlobs(globs []string) error {
	for _, glob := range globs {
		switch {
		case glob == "" || len(glob) > maxKeyBytes:
			return object.Refuse(ErrInvalid, "An object filter must have 1 to %d bytes", maxKeyBytes)
		case strings.ContainsAny(glob, `[{\`):
			return object.Refuse(ErrInvalid, `The object filter %.100q contains [, { or \. Only the wildcards * and ? are supported.`, glob)
		case !policy.IsGlob(glob):
			return object.Refuse(ErrInvalid, "The object filter %.100q has a ? and too many characters between two stars", glob)
		}
	}
	return nil
}

// normalize validates rules and gives each an ID. A rule without an ID that repeats another is
// left out, so that running "mc event add" twice does not double every message.
func normalize(rules []Rule) (kept []Rule, _ error) {
	if len(rules) > MaxRules {
		return nil, object.Refuse(ErrInvalid, "A bucket can have at most %d notification rules", MaxRules)
	}
	named, globs := map[string]bool{}, 0
	for _, r := range rules {
		if globs += len(r.Globs); globs > maxGlobs {
			return nil, object.Refuse(ErrInvalid, "A bucket can have at most %d object filters", maxGlobs)
		}
		if r.ID != "" {
			named[r.digest()] = true
		}
	}
	for _, r := range rules {
		if err := r.check(); err != nil {
			return nil, err
		}
		if r.ID == "" {
			if r.ID = r.digest(); named[r.ID] {
				continue
			}
			named[r.ID] = true
		}
		if slices.ContainsFunc(kept, func(other Rule) bool { return other.ID == r.ID }) {
			return nil, object.Refuse(ErrInvalid, "Two notification rules have the ID %.100q", r.ID)
		}
		kept = append(kept, r)
	}
	return kept, nil
}

// digest identifies what a rule does, whatever its ID.
func (r *Rule) digest() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q", r.Kind, r.Destination, r.Events, r.Filters, r.Globs))
	return hex.EncodeToString(sum[:8])
}

// encode returns the stored form of rules: a bucket's setting, or the part of it for one target.
func encode(rules []Rule) []byte {
	text, _ := json.Marshal(rules) // only strings, so it cannot fail
	return append([]byte{metadata.SubscriptionForm}, text...)
}

// Decode returns the rules of a stored setting. It returns none for a document that an earlier
// release stored, because that has no effect.
func Decode(document []byte) (rules []Rule, _ error) {
	if len(document) == 0 || document[0] != metadata.SubscriptionForm {
		return nil, nil
	}
	if err := json.Unmarshal(document[1:], &rules); err != nil {
		return nil, fmt.Errorf("stored notification rules: %w", err)
	}
	return rules, nil
}
