package minioiam

import (
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/threeway"
)

// merger computes the rows that the cluster must have.
type merger struct {
	*CatchUp
	touched   bool          // see Plan
	contested map[item]bool // changes by MinIO that count as conflicts

	merge      threeway.Merge
	result     rows
	outcomes   map[item]threeway.Outcome
	foreign    map[item]bool // created here, with a name that MinIO uses too
	lostDeny   map[item]bool // groups and users that cannot have a Deny that they must have
	conflicts  []string
	collisions []Loss
}

// Plan merges the two sides. touched says that MinIO may have changed its identities since the first import. An
// imported identity that is now skipped may then have been revoked.
func (c *CatchUp) Plan(touched bool) Plan {
	m := c.mergeUsers(touched, nil)
	if contested := m.sourcesOfGains(); len(contested) > 0 {
		m = c.mergeUsers(touched, contested)
	}
	m.disableUnsafeUsers()
	m.mergeKeys()
	m.removeUnused()
	m.recordAbsent()
	var items []admin.ImportedItem
	for _, s := range c.source.steps {
		items = append(items, s.ImportedItem)
	}
	return Plan{
		Pending: Record{m.merge.Pending, c.record.Key}, Done: Record{m.merge.Done, c.record.Key}, Conflicts: m.conflicts,
		Losses: append(c.source.losses(), m.collisions...), Items: items,
		service: c.service, from: c.here, to: m.result,
	}
}

func (c *CatchUp) mergeUsers(touched bool, contested map[item]bool) *merger {
	m := &merger{
		CatchUp: c, touched: touched, contested: contested, merge: threeway.New(c.record.Items),
		result:   rows{maps.Clone(c.here.policies), maps.Clone(c.here.groups), maps.Clone(c.here.users), maps.Clone(c.here.keys)},
		outcomes: map[item]threeway.Outcome{}, foreign: map[item]bool{}, lostDeny: map[item]bool{},
	}
	for _, name := range keysOf(c.here.policies, c.there.policies) {
		m.mergePolicy(item{kindPolicy, name})
	}
	for _, name := range keysOf(c.here.groups, c.there.groups) {
		m.mergeGroup(item{kindGroup, name})
	}
	for _, id := range keysOf(c.here.users, c.there.users) {
		m.mergeUser(item{kindUser, id})
	}
	return m
}

// recordAbsent notes the items that both sides have deleted. If MinIO uses such a name again, the item is new.
func (m *merger) recordAbsent() {
	for name := range m.record.Items {
		if i := parseItem(name); !m.skipped[i] && m.digest(m.here, i) == "" && m.digest(m.there, i) == "" {
			m.merge.Decide(name, "", "")
		}
	}
}

func keysOf[T any](all ...map[string]T) (keys list) {
	for _, m := range all {
		keys = slices.AppendSeq(keys, maps.Keys(m))
	}
	return union(keys)
}

func (m *merger) report(i item, format string, args ...any) {
	m.conflicts = append(m.conflicts, fmt.Sprintf("%s %q ", i.kind, i.id)+fmt.Sprintf(format, args...))
}

// reportConflict gives the cause of a conflict, and its consequence.
func (m *merger) reportConflict(i item, consequence string) {
	cause := "was changed both in MinIO and here"
	switch {
	case m.skipped[i]:
		cause = "can no longer be imported, and MinIO may have limited it"
	case m.digest(m.there, i) == "":
		cause = "was deleted in MinIO"
	case m.contested[i]:
		cause = "was changed in MinIO, which together with changes here would give someone new permissions"
	case m.record.Items[i.String()].Unknown:
		cause = "differs from MinIO's, and either may be newer"
	}
	m.report(i, "%s, so %s", cause, consequence)
}

// decide returns Conflict only for an item that exists here.
func (m *merger) decide(i item) threeway.Outcome {
	here, there := m.digest(m.here, i), m.digest(m.there, i)
	entry := m.record.Items[i.String()]
	known := entry.Digest != "" || entry.Next != nil || entry.Unknown
	switch {
	case !known && there == "":
		return threeway.Keep
	case here != "" && m.isForeign(i, known):
		m.foreign[i] = true
		if there != "" {
			m.collisions = append(m.collisions, Loss{Text: NotImported(i.kind, i.id) + "a different one with that name exists here"})
		}
		return threeway.Keep
	case m.skipped[i] && m.touched && here != "":
		return threeway.Conflict
	case m.skipped[i]:
		return threeway.Keep
	}
	outcome := m.merge.Decide(i.String(), here, there)
	switch {
	case outcome == threeway.Take && here != "" && m.contested[i]:
		outcome = threeway.Conflict
	case outcome != threeway.Conflict, here != "":
	case entry.Unknown:
		m.report(i, `is in MinIO but not here; "partctl user import VOLUME" creates all that are missing, including those that you have deleted`)
		outcome = threeway.Keep
	default:
		m.report(i, "was changed in MinIO and deleted here, so it stays deleted")
		outcome = threeway.Keep
	}
	m.outcomes[i] = outcome
	return outcome
}

// isForeign reports whether an item here shares only its name with MinIO's. known says that it has been imported.
func (m *merger) isForeign(i item, known bool) bool {
	same := func(i item) bool { return m.digest(m.here, i) == m.digest(m.there, i) }
	switch i.kind {
	case kindUser:
		u := m.here.users[i.id]
		return !u.Restricted || u.IsRole() || !known && !same(item{kindSecret, u.Name}) && !u.Created.Equal(m.source.exported)
	case kindKey:
		return !known && !same(item{kindSecret, i.id})
	}
	return !known && !same(i)
}

// mergePolicy leaves a policy that MinIO has deleted to removeUnused.
func (m *merger) mergePolicy(i item) {
	here, exists := m.here.policies[i.id]
	there, existsThere := m.there.policies[i.id]
	switch outcome := m.decide(i); {
	case outcome == threeway.Keep, m.skipped[i]: // its users are skipped too
		return
	case !exists:
		here = there
	case outcome == threeway.Take && existsThere:
		here.Document = there.Document
	default:
		here.Document = intersect(here.Document, there.Document)
		if existsThere {
			m.reportConflict(i, "it allows only what both versions allow")
		}
	}
	m.result.policies[i.id] = here
}

// mergeGroup leaves a group that MinIO has deleted to removeUnused.
func (m *merger) mergeGroup(i item) {
	here, exists := m.here.groups[i.id]
	there, existsThere := m.there.groups[i.id]
	outcome := m.decide(i)
	switch {
	case outcome == threeway.Keep, m.skipped[i]:
		return
	case !existsThere:
		outcome = threeway.Conflict
	case outcome == threeway.Conflict:
		m.reportConflict(i, fmt.Sprintf("it keeps only what both allow: its policies were %v here and %v in MinIO", here.Policies, there.Policies))
	}
	merged := here
	if !exists {
		merged = there
	}
	merged.Policies = m.mergeNames(i, outcome, here.Policies, there.Policies, rows.ofPolicy)
	m.result.groups[i.id] = merged
}

func (m *merger) mergeUser(i item) {
	here, exists := m.here.users[i.id]
	there, existsThere := m.there.users[i.id]
	merged, outcome := here, m.decide(i)
	switch {
	case outcome == threeway.Keep:
		return
	case !existsThere && outcome == threeway.Take:
		delete(m.result.users, i.id)
		return
	case !existsThere:
		if m.disableUser(i.id) {
			m.reportConflict(i, "it is disabled")
		}
		return
	case !exists:
		merged = there
	case outcome == threeway.Take:
		merged.Disabled = there.Disabled
	default:
		merged.Disabled = here.Disabled || there.Disabled
		m.reportConflict(i, fmt.Sprintf("it keeps only what both allow: it was %s here, and %s in MinIO", describeUser(here), describeUser(there)))
	}
	merged.Policies = m.mergeNames(i, outcome, here.Policies, there.Policies, rows.ofPolicy)
	merged.Groups = m.mergeNames(i, outcome, here.Groups, there.Groups, rows.ofGroup)
	m.result.users[i.id] = merged
}

func describeUser(u metadata.User) string {
	state := "enabled"
	if u.Disabled {
		state = "disabled"
	}
	return fmt.Sprintf("%s with the policies %v and the groups %v", state, u.Policies, u.Groups)
}

// mergeNames merges the policies or the groups of holder. In a conflict, a name that only one side has is kept only
// if it does nothing but deny.
func (m *merger) mergeNames(holder item, outcome threeway.Outcome, here, there metadata.Names, find func(rows, string) (permissions, bool)) metadata.Names {
	var names []string
	var kept, required permissions
	for _, name := range union(here.List(), there.List()) {
		shared, side := here.Has(name) && there.Has(name), m.there
		if !there.Has(name) {
			if outcome == threeway.Take {
				continue
			}
			side = m.here
		}
		if !shared {
			original, _ := find(side, name)
			required = append(required, original...)
		}
		switch p, exists := find(m.result, name); {
		case !exists:
			m.report(holder, "does not get %q, which was deleted here", name)
		case len(names) == metadata.MaxNames:
			m.lostDeny[holder] = true
		case shared, outcome == threeway.Take, len(p.statements(allow)) == 0 && len(p.statements(deny)) > 0:
			names, kept = append(names, name), append(kept, p...)
		}
	}
	if !kept.includes(deny, required) {
		m.lostDeny[holder] = true
	}
	return metadata.NewNames(names...)
}

// gains reports whether a user may get a permission that it has on neither side.
func (m *merger) gains(id string) bool {
	var limits []permissions
	if p, active := m.here.ofUser(id); active {
		limits = append(limits, p)
	}
	if p, active := m.there.ofUser(id); active && !m.foreign[item{kindUser, id}] {
		limits = append(limits, p)
	}
	p, active := m.result.ofUser(id)
	return active && !p.within(limits...)
}

// sourcesOfGains returns the changes by MinIO that reach a user of this cluster who gains.
func (m *merger) sourcesOfGains() map[item]bool {
	sources := map[item]bool{}
	add := func(kind string, names ...string) {
		for _, name := range names {
			if i := (item{kind, name}); m.outcomes[i] == threeway.Take {
				sources[i] = true
			}
		}
	}
	for id, u := range m.here.users {
		if !m.gains(id) {
			continue
		}
		add(kindUser, id)
		add(kindPolicy, u.Policies.List()...)
		for _, name := range u.Groups.List() {
			add(kindGroup, name)
			add(kindPolicy, m.here.groups[name].Policies.List()...)
		}
	}
	return sources
}

func (m *merger) disableUnsafeUsers() {
	for id, u := range sorted(m.result.users) {
		i := item{kindUser, id}
		byGroup := slices.ContainsFunc(u.Groups.List(), func(name string) bool { return m.lostDeny[item{kindGroup, name}] })
		if (m.lostDeny[i] || byGroup || m.gains(id)) && m.disableUser(id) {
			m.report(i, "is disabled, because the changes in MinIO and here together may allow it too much; check its policies, then enable it")
		}
	}
}

// disableUser reports whether it has changed the user.
func (m *merger) disableUser(id string) bool {
	u := m.result.users[id]
	if u.Disabled || id == iam.Root {
		return false
	}
	u.Disabled = true
	m.result.users[id] = u
	return true
}

// removeUnused removes the groups and policies that MinIO has deleted, unless they are in use here.
func (m *merger) removeUnused() {
	used := map[item]bool{}
	use := func(kind string, names metadata.Names) {
		for _, name := range names.List() {
			used[item{kind, name}] = true
		}
	}
	removes := func(i item) bool {
		if m.outcomes[i] == threeway.Keep || m.digest(m.there, i) != "" {
			return false
		}
		if used[i] || m.outcomes[i] == threeway.Conflict {
			m.reportConflict(i, "it no longer allows anything")
		}
		return !used[i]
	}
	for _, u := range m.result.users {
		use(kindGroup, u.Groups)
		use(kindPolicy, u.Policies)
	}
	for name, g := range sorted(m.result.groups) {
		if removes(item{kindGroup, name}) {
			delete(m.result.groups, name)
		} else {
			use(kindPolicy, g.Policies)
		}
	}
	for name := range sorted(m.result.policies) {
		if removes(item{kindPolicy, name}) {
			delete(m.result.policies, name)
		}
	}
}
