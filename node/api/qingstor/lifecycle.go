package qingstor

import (
	"context"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Bounds of a lifecycle document.
const (
	maxLifecycleRules = 100
	maxLifecycleID    = 255
	minTransitionDays = 30
	maxLifecycleDays  = 100_000
)

type lifecycle struct {
	Rules []lifecycleRule `json:"rule"`
}

type lifecycleRule struct {
	ID         string                `json:"id"`
	Status     string                `json:"status"`
	Filter     lifecycleFilter       `json:"filter"`
	Expiration *lifecycleExpire      `json:"expiration,omitempty"`
	Abort      *lifecycleAbort       `json:"abort_incomplete_multipart_upload,omitempty"`
	Transition *lifecycleTransit     `json:"transition,omitempty"`
	OldExpire  *lifecycleExpire      `json:"noncurrent_version_expiration,omitempty"`
	OldTransit *noncurrentTransition `json:"noncurrent_version_transition,omitempty"`
	State      string                `json:"state,omitempty"`
	Created    int64                 `json:"created,omitempty"` // Unix time; set by the server
}

type lifecycleFilter struct {
	Prefix string `json:"prefix"`
}

type lifecycleExpire struct {
	Days int `json:"days"`
}

type lifecycleAbort struct {
	Days int `json:"days_after_initiation"`
}

type lifecycleTransit struct {
	Days         int    `json:"days"`
	StorageClass string `json:"storage_class"`
}

// noncurrentTransition is refused whatever it contains.
type noncurrentTransition map[string]any

// action names what a rule does, and after how many days.
func (r lifecycleRule) action() (name string, days int) {
	switch {
	case r.Expiration != nil:
		return "expiration", r.Expiration.Days
	case r.Abort != nil:
		return "abort", r.Abort.Days
	case r.Transition != nil:
		return "transition", r.Transition.Days
	case r.OldExpire != nil:
		return "noncurrent_version_expiration", r.OldExpire.Days
	}
	return "", 0
}

// checkLifecycle validates a lifecycle document. Rules that already existed keep their creation time, so that they
// take effect even if a client sends the same rules every day.
func checkLifecycle(c *call, text []byte) (any, error) {
	l, err := readSetting[lifecycle](text)
	if err != nil {
		return nil, err
	}
	if err := l.check(); err != nil {
		return nil, err
	}
	document, err := c.Registry.Setting(c.r.Context(), c.bucket.Name, metadata.SettingLifecycle)
	if err != nil {
		return nil, err
	}
	var before []object.LifecycleRule
	if len(document) > 0 {
		if before, err = c.authorizer.Settings.Lifecycle(document); err != nil {
			return nil, err
		}
	}
	rules := l.read()
	for i := range rules {
		rules[i].Given = c.Now()
	}
	object.KeepGiven(rules, before)
	for i := range l.Rules {
		l.Rules[i].State, l.Rules[i].Created = "", rules[i].Given.Unix()
	}
	return l, nil
}

func (l lifecycle) check() error {
	if len(l.Rules) == 0 || len(l.Rules) > maxLifecycleRules {
		return object.Refuse(errInvalidRequest, "A lifecycle configuration must have 1 to %d rules", maxLifecycleRules)
	}
	ids, actions := map[string]bool{}, map[[2]string]bool{}
	for _, r := range l.Rules {
		if r.OldTransit != nil {
			return object.Refuse(errNotImplemented, "Lifecycle rule %q: noncurrent_version_transition is not supported", r.ID)
		}
		if why := r.wrong(); why != "" {
			return object.Refuse(errInvalidRequest, "Lifecycle rule %q: %s", r.ID, why)
		}
		name, _ := r.action()
		if ids[r.ID] || actions[[2]string{name, r.Filter.Prefix}] {
			return object.Refuse(errInvalidRequest, "Two lifecycle rules have the same id, or the same prefix and action")
		}
		ids[r.ID], actions[[2]string{name, r.Filter.Prefix}] = true, true
	}
	for _, e := range l.Rules {
		for _, t := range l.Rules {
			if e.Expiration != nil && t.Transition != nil && overlap(e.Filter.Prefix, t.Filter.Prefix) && e.Expiration.Days <= t.Transition.Days {
				return object.Refuse(errInvalidRequest, "Lifecycle rule %q expires objects no later than rule %q moves them", e.ID, t.ID)
			}
		}
	}
	return nil
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// wrong says what is wrong with a rule, "" for nothing.
func (r lifecycleRule) wrong() string {
	given := 0
	for _, is := range []bool{r.Expiration != nil, r.Abort != nil, r.Transition != nil, r.OldExpire != nil} {
		if is {
			given++
		}
	}
	_, days := r.action()
	switch {
	case r.ID == "" || len(r.ID) > maxLifecycleID:
		return "an id of 1 to 255 characters is required"
	case !isStatus(r.Status):
		return "the status must be enabled or disabled"
	case !isKeyPrefix(r.Filter.Prefix):
		return "the prefix is not a valid key prefix"
	case given != 1:
		return "exactly one of expiration, noncurrent_version_expiration, transition and abort_incomplete_multipart_upload is required"
	case days < 1 || days > maxLifecycleDays:
		return "days must be between 1 and 100000"
	case r.Transition != nil && days < minTransitionDays:
		return "a transition needs at least 30 days"
	case r.Transition != nil && r.Transition.StorageClass != "STANDARD_IA":
		return "the storage_class of a transition must be STANDARD_IA"
	}
	return ""
}

// showLifecycle also reports whether each rule is in effect yet.
func showLifecycle(_ context.Context, c *call, document []byte) (any, error) {
	if len(document) == 0 {
		return lifecycle{Rules: []lifecycleRule{}}, nil
	}
	l, err := c.readLifecycle(document)
	for i := range l.Rules {
		l.Rules[i].State = "unchecked"
		rule := l.Rules[i].read()
		if rule.Off = false; rule.Ready(c.Now()) {
			l.Rules[i].State = "ready"
		}
	}
	return l, err
}

// readLifecycle reads a document of either dialect.
func (c *call) readLifecycle(document []byte) (lifecycle, error) {
	if !ofS3(document) {
		return readStored[lifecycle](document)
	}
	rules, err := c.authorizer.Settings.Lifecycle(document)
	if err != nil {
		return lifecycle{}, err
	}
	return lifecycleOf(rules)
}

// Lifecycle implements object.Settings.
func (Settings) Lifecycle(document []byte) ([]object.LifecycleRule, error) {
	l, err := readStored[lifecycle](document)
	return l.read(), err
}

func (l lifecycle) read() (rules []object.LifecycleRule) {
	for _, r := range l.Rules {
		rules = append(rules, r.read())
	}
	return rules
}

func (r lifecycleRule) read() object.LifecycleRule {
	read := object.LifecycleRule{ID: r.ID, Off: !strings.EqualFold(r.Status, "enabled"), Prefix: r.Filter.Prefix, Given: time.Unix(r.Created, 0)}
	switch {
	case r.Expiration != nil:
		read.ExpireDays = r.Expiration.Days
	case r.Abort != nil:
		read.AbortDays = r.Abort.Days
	case r.Transition != nil:
		read.MoveDays, read.MoveTo = r.Transition.Days, r.Transition.StorageClass
	case r.OldExpire != nil:
		read.NoncurrentDays, read.Since = r.OldExpire.Days, metadata.Version7
	}
	return read
}

// lifecycleOf converts rules that were set through the S3 API, if possible.
func lifecycleOf(rules []object.LifecycleRule) (l lifecycle, err error) {
	for _, r := range rules {
		rule := lifecycleRule{ID: r.ID, Status: "enabled", Filter: lifecycleFilter{r.Prefix}, Created: r.Given.Unix()}
		if r.Off {
			rule.Status = "disabled"
		}
		if r.ExpireDays > 0 {
			rule.Expiration = &lifecycleExpire{r.ExpireDays}
		}
		if r.AbortDays > 0 {
			rule.Abort = &lifecycleAbort{r.AbortDays}
		}
		if r.MoveDays > 0 {
			rule.Transition = &lifecycleTransit{r.MoveDays, r.MoveTo}
		}
		if r.NoncurrentDays > 0 {
			rule.OldExpire = &lifecycleExpire{r.NoncurrentDays}
		}
		// A rule is shown only if nothing is lost, apart from the rounding of days.
		if r.Midnights = false; rule.wrong() != "" || rule.read() != r {
			return l, errOfS3
		}
		l.Rules = append(l.Rules, rule)
	}
	return l, nil
}

// isKeyPrefix reports whether a valid key can have this prefix.
func isKeyPrefix(s string) bool { return s == "" || checkKey(s) == nil }

func isStatus(s string) bool {
	return strings.EqualFold(s, "enabled") || strings.EqualFold(s, "disabled")
}
