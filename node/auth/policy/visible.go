package policy

import (
	"slices"
	"strings"
)

// Sees reports whether ListBuckets shows a bucket to a caller. The caller must own the bucket or
// have an identity policy that mentions it, each limit must mention it, and no Deny may hide it.
// Policies with MinIOVersion must instead all leave one of showingActions allowed.
func (s *Subject) Sees(e *Effort, bucket string, owns bool) bool { return s.Visible()(e, bucket, owns) }

// Visible returns Sees for many buckets. It compares each only with the resources that can match its name.
func (s *Subject) Visible() func(e *Effort, bucket string, owns bool) bool {
	id, who := s.Identity, s.caller()
	if id == nil {
		return func(_ *Effort, _ string, owns bool) bool { return owns }
	}
	granted := resourceIndex{}
	for _, p := range id.Policies {
		granted.add(p.Policy.forBucketList(s))
	}
	var limits []resourceIndex
	for _, p := range []Policy{id.Scope, id.Session} {
		if p != nil {
			limits = append(limits, resourceIndex{}.add(p.forBucketList(s)))
		}
	}
	var near Policy
	return func(e *Effort, bucket string, owns bool) bool {
		left := showingActions
		for _, limit := range limits {
			near = limit.narrow(near[:0], bucket)
			if left = left.without(near.withholds(e, who, bucket, false)); left.empty() {
				return false
			}
		}
		near = granted.narrow(near[:0], bucket)
		return !left.without(near.withholds(e, who, bucket, owns)).empty()
	}
}

// withholds returns the actions through which the statements do not show a bucket.
func (p Policy) withholds(e *Effort, who caller, bucket string, owns bool) S3Actions {
	var missing, denied S3Actions
	if !owns && !p.mentions(e, who, bucket) {
		missing = showingActions
	}
	for i := range p {
		switch s := &p[i]; {
		case !s.minio:
		case s.Allow:
			missing = missing.without(s.minioActionsOn(e, who, bucket))
		default:
			denied = denied.union(s.minioActionsOn(e, who, bucket))
		}
	}
	if missing == showingActions || p.hides(e, who, bucket) {
		return showingActions
	}
	return missing.union(denied)
}

// resourceIndex has the resources of statements by the fixed text at the start of their bucket name.
type resourceIndex map[string][]resourceRange

// resourceRange is one resource of a statement, or all of a NotResource.
type resourceRange struct {
	statement *Statement
	from, to  int
}

func (x resourceIndex) add(p Policy) resourceIndex {
	for i := range p {
		s := &p[i]
		if s.Beyond {
			x[""] = append(x[""], resourceRange{s, 0, len(s.Resources)})
			continue
		}
		for at, resource := range s.Resources {
			fixed := resource[:strings.IndexAny(resource+"/", "/*?$")]
			x[fixed] = append(x[fixed], resourceRange{s, at, at + 1})
		}
	}
	return x
}

// narrow appends to p a statement for each resource that can match a bucket.
func (x resourceIndex) narrow(p Policy, bucket string) Policy {
	for n := range len(bucket) + 1 {
		for _, r := range x[bucket[:n]] {
			s := *r.statement
			if s.Resources = s.Resources[r.from:r.to]; s.templates != nil {
				s.templates = s.templates[r.from:r.to]
			}
			p = append(p, s)
		}
	}
	return p
}

// mentions reports whether a resource of an Allow is the bucket or objects in it, whatever the conditions.
func (p Policy) mentions(e *Effort, who caller, bucket string) bool {
	for i := range p {
		if s := &p[i]; s.Allow && !s.minio && !s.names.empty() && s.mentions(e, who, bucket) {
			return true
		}
	}
	return false
}

func (s *Statement) mentions(e *Effort, who caller, bucket string) bool {
	if s.Beyond {
		return s.covers(e, who, bucket, false) && s.covers(e, who, bucket+"/", true)
	}
	for i, resource := range s.Resources {
		if s.templates[i] == nil {
			if name, _, _ := strings.Cut(resource, "/"); e.Glob(name, bucket) {
				return true
			}
			continue
		}
		pattern, ok := s.templates[i].expand(e, who, true)
		if slash := slices.Index(pattern, '/'); slash >= 0 {
			pattern = pattern[:slash]
		}
		if ok && e.matchExpanded(pattern, bucket) {
			return true
		}
	}
	return false
}

// hides reports whether a Deny without conditions includes s3:ListAllMyBuckets and the bucket.
func (p Policy) hides(e *Effort, who caller, bucket string) bool {
	for i := range p {
		if s := &p[i]; !s.Allow && !s.minio && s.Condition == nil && s.names.Has(S3ListAllMyBuckets) && s.covers(e, who, bucket, false) {
			return true
		}
	}
	return false
}
