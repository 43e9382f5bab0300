package policy

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Verdict is what one policy says about a request.
type Verdict uint8

// The verdicts.
const (
	NoMatch Verdict = iota
	Allow
	Deny
)

// Decision is a verdict and its reason.
type Decision struct {
	Verdict   Verdict
	Statement *Statement // the Deny, or the last Allow that was needed; nil for NoMatch

	granted S3Actions // for NoMatch, the part of the Need that is allowed
}

// Grants collects what several policies allow, for a Need with several actions.
type Grants struct{ actions S3Actions }

// Add reports whether a decision adds the last action that was missing.
func (g *Grants) Add(d Decision, need Need) bool {
	before := need.metBy(g.actions)
	g.actions = g.actions.union(d.granted)
	return !before && need.metBy(g.actions)
}

// String returns "allow", "deny" or "no match".
func (v Verdict) String() string {
	return [...]string{NoMatch: "no match", Allow: "allow", Deny: "deny"}[v]
}

// Ruling is a policy reduced to the statements that apply to one caller and one Need in
// one bucket, so that many keys cost little more than one. The zero value matches nothing.
type Ruling struct {
	source  Policy
	clauses []clause
	need    Need
	bucket  string
	who     caller
	isOwner bool
	history bool     // see Need.ReachesHistory
	request *request // nil until a condition needs it

	testsAddress bool // see DoubtsAddress
}

// clause is a statement that names the caller and one of the actions.
type clause struct {
	*Statement
	grants S3Actions
	every  bool // it applies whatever the key
	open   bool // its condition waits for the tags of the object
}

// ofTagged is the actions on an existing object, whose tags conditions may ask for.
var ofTagged = Of(GetObject, HeadObject, ReadAttributes, ReadTags, WriteTags)

// Ruling evaluates everything but the key. With restrict, which is RestrictPublicBuckets, the
// public statements grant nothing, and a policy that has any grants nothing to anonymous callers.
func (p Policy) Ruling(e *Effort, who Subject, need Need, bucket metadata.Bucket, restrict bool) (Ruling, error) {
	r := Ruling{source: p, need: need, bucket: bucket.Name, who: who.caller(), isOwner: who.User == bucket.Owner, history: need.ReachesHistory(bucket)}
	restrict = restrict && p.Public()
	for i := range p {
		s := &p[i]
		if restrict && s.Allow && (who.User == "" || s.public()) {
			who.Trace.skip(s, publicBlocked)
			continue
		}
		if s.minio && need.All.Has(S3ListAllMyBuckets) { // Visible decides for each bucket
			if s.Allow && s.names.overlaps(showingActions) {
				r.clauses = append(r.clauses, clause{Statement: s, grants: need.All, every: true})
			}
			continue
		}
		c, why := r.match(e, s, who.Alone)
		if why != "" {
			who.Trace.skip(s, why)
			continue
		}
		if s.Condition != nil {
			if r.request == nil {
				r.request = &request{Subject: who, effort: e, action: need.Action, owner: bucket.Owner}
			}
			r.testsAddress = r.testsAddress || who.Forwarded && s.testsAddress()
			c.open = s.WantsTags && (ofTagged.Has(need.Action) || need.wanted().overlaps(taggedActions))
			if !c.open && !r.request.meets(s) {
				who.Trace.skip(s, conditionNotMet)
				continue
			}
		}
		r.clauses = append(r.clauses, c)
	}
	return r, r.err(e)
}

// match compares the principals and actions of a statement, and for a request on the bucket its resources.
func (r *Ruling) match(e *Effort, s *Statement, alone bool) (c clause, _ mismatch) {
	named := r.who.user != "" && (s.ofHolder || slices.Contains(s.Users, r.who.user) || r.isOwner && slices.Contains(s.Users, BucketOwner))
	allUsers := (!alone || !s.Allow) && slices.Contains(s.Users, Everybody)
	if (named || allUsers) == s.NotUsers {
		return c, otherPrincipals
	}
	c = clause{Statement: s, grants: s.namesFor(r.need)}
	if s.format == qingstorFormat {
		// Actions on a bucket may name it, or nothing; a listing may also name its prefix.
		c.every = OnBucket.Has(r.need.Action) && (len(s.Resources) == 0 || slices.Contains(s.Resources, r.bucket))
		if !s.Actions.Has(r.need.Action) {
			return c, otherActions
		}
		return c, ""
	}
	relevant := r.need.deniable()
	if s.Allow {
		if relevant = r.need.wanted(); !named {
			c.grants = c.grants.without(adminActions)
		}
	}
	if !c.grants.overlaps(relevant) && !s.Actions.Has(r.need.Action) {
		return c, otherActions
	}
	c.every = r.need.onBucket()
	name := r.bucket
	if r.need.Action == ListBuckets {
		if s.Allow {
			return c, "" // its resources select the buckets that are shown
		}
		name = "*"
	}
	if c.every && !s.covers(e, r.who, name, false) {
		return c, otherResources
	}
	return c, ""
}

// HasPolicy reports whether the ruling is that of a policy, and not the zero value.
func (r *Ruling) HasPolicy() bool { return r.source != nil }

// MayMatch reports whether any statement is left, for some key.
func (r *Ruling) MayMatch() bool { return len(r.clauses) > 0 }

// MayAllow reports whether any Allow is left, for some key.
func (r *Ruling) MayAllow() bool {
	return slices.ContainsFunc(r.clauses, func(c clause) bool { return c.Allow })
}

// Decide returns the verdict for a key. For a request on the bucket, the key is empty or the
// prefix of a listing. It calls tags at most once, and only if the verdict may depend on them.
func (r *Ruling) Decide(e *Effort, key string, tags func() (metadata.Tags, error)) (Decision, error) {
	if len(r.clauses) == 0 {
		return Decision{}, e.Err()
	}
	var (
		name            = r.bucket + "/" + key
		allowed         S3Actions
		loaded, covered bool
	)
	for _, c := range r.clauses {
		if !c.every && !c.covers(e, r.who, name, true) {
			r.who.trace.skip(c.Statement, otherResources)
			continue
		}
		if c.open && !loaded {
			var err error
			if r.request.Tags, err = tags(); err != nil {
				return Decision{}, err
			}
			loaded = true
		}
		if c.open && !r.request.meets(c.Statement) {
			r.who.trace.skip(c.Statement, conditionNotMet)
			continue
		}
		if !c.Allow {
			return Decision{Verdict: Deny, Statement: c.Statement}, r.err(e)
		}
		if c.format == qingstorFormat && r.history {
			r.who.trace.skip(c.Statement, onlyCurrent)
			break // as the first match, it still overrides a later deny
		}
		allowed = allowed.union(c.grants)
		covered = covered || c.format == currentFormat || c.Actions.Has(r.need.Action)
		if covered && (c.format == qingstorFormat || r.need.metBy(allowed)) {
			return Decision{Verdict: Allow, Statement: c.Statement}, r.err(e)
		}
	}
	if !covered {
		allowed = S3Actions{}
	}
	return Decision{granted: allowed}, r.err(e)
}

// err returns why the evaluation so far cannot be trusted, or nil.
func (r *Ruling) err(e *Effort) error {
	if r.request != nil && r.request.err != nil {
		return r.request.err
	}
	return e.Err()
}

// covers reports whether the resources of a statement include "bucket" or "bucket/key".
func (s *Statement) covers(e *Effort, who caller, name string, isObject bool) bool {
	for i, pattern := range s.Resources {
		var matches bool
		switch {
		case !isObject && strings.Contains(pattern, "/"):
		case s.templates != nil && s.templates[i] != nil:
			expanded, ok := s.templates[i].expand(e, who, true)
			matches = ok && e.matchExpanded(expanded, name) || !ok && s.Allow == s.Beyond
		case s.Globs:
			matches = e.Glob(pattern, name)
		default:
			matches = e.Like(pattern, name)
		}
		if matches {
			return !s.Beyond
		}
	}
	return s.Beyond
}
