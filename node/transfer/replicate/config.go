// Package replicate copies buckets to other S3 stores. It has the replication setting that both
// APIs share, the replication status of objects, and the Syncer that the feed worker calls.
//
// A feed entry only says which key to look at. The Syncer reads the key's present state and makes
// the destination match it, so repeating a call is harmless. A destination that is a Partstore
// replica is left to package replica.
package replicate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Limits of a configuration.
const (
	maxRules   = 1000
	maxID      = 255  // characters
	maxPrefix  = 1024 // bytes
	maxRole    = 2048
	maxTargets = 16
)

// ErrInvalid is the kind of an *object.Refusal of a configuration or of a replication request.
var ErrInvalid = errors.New("invalid replication request")

// Switch is "enabled" or "disabled" in the letter case that the client used, or "" if not given.
type Switch string

// The spellings of the S3 API.
const (
	Enabled  Switch = "Enabled"
	Disabled Switch = "Disabled"
)

// On reports whether s is enabled.
func (s Switch) On() bool { return strings.EqualFold(string(s), string(Enabled)) }

// Off reports whether s is given and disabled.
func (s Switch) Off() bool { return strings.EqualFold(string(s), string(Disabled)) }

// FilterForm is the XML form in which a rule stated its filter. Terraform reports a difference
// unless it reads the form that it wrote.
type FilterForm string

// The forms of a filter.
const (
	FormQingStor FilterForm = ""       // a rule of the QingStor API
	FormPrefix   FilterForm = "prefix" // <Filter><Prefix>
	FormTag      FilterForm = "tag"    // <Filter><Tag>
	FormAnd      FilterForm = "and"    // <Filter><And>
	FormEmpty    FilterForm = "empty"  // <Filter/>
	FormLegacy   FilterForm = "legacy" // <Prefix> without <Filter>
	FormNone     FilterForm = "none"
)

// Config is a bucket's replication setting. It is stored as metadata.SubscriptionForm and this JSON.
type Config struct {
	Role  string `json:"role,omitempty"` // only shown
	Rules []Rule `json:"rules"`

	// SetBy is the grantee who put the setting, if that is not the bucket's owner. The targets must stay
	// granted to both. It is stored from cluster version 8 on.
	SetBy string `json:"set_by,omitempty"`
}

// Rule selects objects and names the target that receives them.
type Rule struct {
	ID           string        `json:"id,omitempty"`
	Status       Switch        `json:"status,omitempty"`
	Priority     *int          `json:"priority,omitempty"`
	Prefix       string        `json:"prefix,omitempty"`
	Tags         metadata.Tags `json:"tags,omitempty"`
	Target       string        `json:"target,omitempty"`
	StorageClass string        `json:"class,omitempty"`
	Markers      Switch        `json:"markers,omitempty"`  // delete markers
	Deletes      Switch        `json:"deletes,omitempty"`  // permanent deletes
	Existing     Switch        `json:"existing,omitempty"` // on unless disabled
	KMSKeyID     string        `json:"kms_key,omitempty"`  // the destination's key for SSE-KMS versions, if not their own

	// Since is the bucket's change number when a rule that skips existing objects was enabled.
	Since uint64 `json:"since,omitempty"`

	Shown `json:"shown,omitzero"`
}

// Shown is what a rule needs only to be read back as it was written. The exception is KMSObjects: if it is
// disabled, SSE-KMS versions are not replicated.
type Shown struct {
	Form                 FilterForm `json:"form,omitempty"`
	ARN                  string     `json:"arn,omitempty"`    // unless it is arn:aws:s3:::TARGET
	Bucket               string     `json:"bucket,omitempty"` // that the ARN names besides the target
	Zone                 string     `json:"zone,omitempty"`
	ReplicaModifications Switch     `json:"replica_modifications,omitempty"`
	KMSObjects           Switch     `json:"kms_objects,omitempty"`
	Metrics              Switch     `json:"metrics,omitempty"`
	TimeControl          Switch     `json:"time_control,omitempty"`
}

// storageClasses are those that a rule may ask of the destination.
var storageClasses = strings.Fields("STANDARD STANDARD_IA ONEZONE_IA REDUCED_REDUNDANCY INTELLIGENT_TIERING GLACIER_IR GLACIER DEEP_ARCHIVE")

// Decode reads a stored setting. ok is false if there is none, or if an earlier release stored it:
// such a document has no effect.
func Decode(document []byte) (c Config, ok bool, err error) {
	if len(document) == 0 || document[0] != metadata.SubscriptionForm {
		return c, false, nil
	}
	if err := json.Unmarshal(document[1:], &c); err != nil {
		return c, false, fmt.Errorf("stored replication setting: %w", err)
	}
	return c, true, nil
}

func (c Config) encode() ([]byte, error) {
	text, err := json.Marshal(c)
	if err == nil && len(text) >= metadata.MaxRulesSize {
		err = object.Refuse(ErrInvalid, "The replication configuration is larger than %d KiB when stored", metadata.MaxRulesSize>>10)
	}
	return append([]byte{metadata.SubscriptionForm}, text...), err
}

// check validates everything that does not depend on the targets.
func (c Config) check() error {
	switch {
	case len(c.Rules) == 0 || len(c.Rules) > maxRules:
		return object.Refuse(ErrInvalid, "A replication configuration must have 1 to %d rules", maxRules)
	case len(c.Role) > maxRole:
		return object.Refuse(ErrInvalid, "The role is longer than %d bytes", maxRole)
	}
	ids, targets := map[string]bool{}, map[string]bool{}
	for i, r := range c.Rules {
		problem := r.problem()
		if r.ID != "" && ids[r.ID] {
			problem = "has the same ID as an earlier rule"
		}
		if problem != "" {
			return object.Refuse(ErrInvalid, "Replication rule %d %s", i+1, problem)
		}
		ids[r.ID], targets[r.Target] = true, true
	}
	if len(targets) > maxTargets {
		return object.Refuse(ErrInvalid, "A bucket can replicate to at most %d targets", maxTargets)
	}
	return nil
}

func (r Rule) problem() string {
	for _, s := range []Switch{r.Status, r.Markers, r.Deletes, r.Existing} {
		if s != "" && !s.On() && !s.Off() {
			return fmt.Sprintf("has the value %.32q; use enabled or disabled", s)
		}
	}
	switch {
	case r.Target == "":
		return "has no destination"
	case utf8.RuneCountInString(r.ID) > maxID:
		return fmt.Sprintf("has an ID longer than %d characters", maxID)
	case len(r.Prefix) > maxPrefix:
		return fmt.Sprintf("has a prefix longer than %d bytes", maxPrefix)
	case r.priority() < 0:
		return "has a negative priority"
	case r.StorageClass != "" && !slices.Contains(storageClasses, strings.ToUpper(r.StorageClass)):
		return fmt.Sprintf("has the unknown storage class %.32q", r.StorageClass)
	}
	if err := (sse.Mode{Algorithm: sse.KMS, KeyID: r.KMSKeyID}).Validate(); err != nil {
		return fmt.Sprintf("has an invalid ReplicaKmsKeyID: %v", err)
	}
	return ""
}

// Effective returns the rule with the defaults of the QingStor API, if it was written there. That
// API has one setting for both kinds of deletes, which is stored in Markers.
func (r Rule) Effective() Rule {
	if r.Form == FormQingStor {
		r.Markers, r.Existing = cmp.Or(r.Markers, Disabled), cmp.Or(r.Existing, Disabled)
		r.Deletes = r.Markers
	}
	return r
}

func (r Rule) priority() int {
	if r.Priority == nil {
		return 0
	}
	return *r.Priority
}

// nameRules gives an ID to each rule that has none.
func (c Config) nameRules() {
	taken, next := map[string]bool{"": true}, 0
	for _, r := range c.Rules {
		taken[r.ID] = true
	}
	for i := range c.Rules {
		for r := &c.Rules[i]; r.ID == ""; {
			next++
			if id := fmt.Sprintf("rule-%d", next); !taken[id] {
				r.ID = id
			}
		}
	}
}

// setSince starts the rules that skip existing objects at the change number now. A rule that was
// already active keeps its start, so that putting the setting again drops no pending change.
func (c Config) setSince(before Config, now uint64) {
	for i := range c.Rules {
		r := &c.Rules[i]
		if r.Since = 0; !r.Effective().Existing.Off() {
			continue
		}
		r.Since = now
		for _, old := range before.Rules {
			overlaps := strings.HasPrefix(r.Prefix, old.Prefix) || strings.HasPrefix(old.Prefix, r.Prefix)
			if old.Status.On() && old.Target == r.Target && (old.ID == r.ID || overlaps && maps.Equal(old.Tags, r.Tags)) {
				r.Since = min(r.Since, old.Since)
			}
		}
	}
}
