package catalog

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// identityModel models the users, keys, policies, groups and providers of cluster version 7 with maps. Each step
// calls the Catalog, and returns the actual and the expected result.
type identityModel struct {
	*rand.Rand
	c *Catalog
	r *cachingReplica

	users     map[string]access.User
	keys      map[string]access.AccessKey
	policies  map[string]access.NamedPolicy
	groups    map[string]access.UserGroup
	providers map[string]access.Provider
}

var (
	modelUsers   = []string{"u1", "u2", "u3", access.RootUser}
	modelKeyIDs  = []string{"K1", "K2"}
	modelNames   = []string{"a", "b", "c"}
	modelIssuers = []string{"https://1", "https://2"}
)

func (m *identityModel) pick(from []string) string { return from[m.IntN(len(from))] }

func (m *identityModel) some(from ...string) access.Names {
	return access.NewNames(slices.DeleteFunc(slices.Clone(from), func(string) bool { return m.IntN(5) > 0 })...)
}

func when(condition bool, err error) error {
	if condition {
		return err
	}
	return nil
}

func anyValue[V any](rows map[string]V, is func(V) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(rows)), is)
}

func lacks[V any](rows map[string]V, names access.Names) bool {
	return slices.ContainsFunc(names.List(), func(name string) bool { _, ok := rows[name]; return !ok })
}

// modelItem describes a random change of one policy, group or provider.
type modelItem[T any] struct {
	rows     map[string]T
	name     string
	value    T
	conflict error // why value cannot be stored
	used     bool

	create                func(context.Context, T) error
	change                func(context.Context, T, T) error
	remove                func(context.Context, string) error
	absent, exists, inUse error
}

func (x modelItem[T]) step(ctx context.Context, r *rand.Rand) (got, want error) {
	old, found := x.rows[x.name]
	switch r.IntN(5) {
	case 0:
		if want = cmp.Or(when(!found, x.absent), when(x.used, x.inUse)); want == nil {
			delete(x.rows, x.name)
		}
		return x.remove(ctx, x.name), want
	case 1:
		got, want = x.change(ctx, old, x.value), cmp.Or(when(!found, x.absent), x.conflict)
	case 2:
		got, want = x.change(ctx, x.value, x.value), cmp.Or(when(!found, x.absent), when(!reflect.DeepEqual(old, x.value), txn.ErrAccessChanged))
	default:
		got, want = x.create(ctx, x.value), cmp.Or(when(found, x.exists), x.conflict)
	}
	if want == nil {
		x.rows[x.name] = x.value
	}
	return got, want
}

func (m *identityModel) itemStep(ctx context.Context) (got, want error) {
	name := m.pick(modelNames)
	switch m.IntN(3) {
	case 0:
		return modelItem[access.NamedPolicy]{
			m.policies, name, access.NamedPolicy{Name: name, Document: []byte{byte(m.IntN(3))}}, nil,
			anyValue(m.users, func(u access.User) bool { return u.Policies.Has(name) }) || anyValue(m.groups, func(g access.UserGroup) bool { return g.Policies.Has(name) }),
			m.c.CreatePolicy, m.c.ChangePolicy, m.c.DeletePolicy, txn.ErrPolicyNotFound, txn.ErrPolicyExists, txn.ErrPolicyInUse,
		}.step(ctx, m.Rand)
	case 1:
		g := access.UserGroup{Name: name, Policies: m.some("a", "b", "c", "admin")}
		return modelItem[access.UserGroup]{
			m.groups, name, g, when(lacks(m.policies, g.Policies.Without("admin")), txn.ErrPolicyNotFound),
			anyValue(m.users, func(u access.User) bool { return u.Groups.Has(name) }),
			m.c.CreateUserGroup, m.c.ChangeUserGroup, m.c.DeleteUserGroup, txn.ErrUserGroupNotFound, txn.ErrUserGroupExists, txn.ErrUserGroupInUse,
		}.step(ctx, m.Rand)
	}
	p := access.Provider{Name: name, Issuer: m.pick(modelIssuers), Audiences: []string{m.pick(modelNames)}, JWKSURL: m.pick([]string{"", "https://keys"})}
	shares := m.r.Knows(txn.Version8)
	if shares {
		p.InternalURL = m.pick([]string{"", "https://internal"})
	}
	taken := anyValue(m.providers, func(o access.Provider) bool {
		sameKeys := o.JWKSURL == p.JWKSURL && (p.JWKSURL != "" || o.InternalURL == p.InternalURL)
		return o.Issuer == p.Issuer && o.Name != name && (sameKeys || !shares)
	})
	old := m.providers[name]
	got, want = modelItem[access.Provider]{
		m.providers, name, p, when(taken, txn.ErrIssuerTaken),
		anyValue(m.users, func(u access.User) bool { return u.Trust.Provider == name }),
		m.c.CreateProvider, m.c.ChangeProvider, m.c.DeleteProvider, txn.ErrProviderNotFound, txn.ErrProviderExists, txn.ErrProviderInUse,
	}.step(ctx, m.Rand)
	for id, u := range m.users {
		if u.Trust.Provider == name && !reflect.DeepEqual(m.providers[name], old) {
			next := sha256.Sum256(u.Epoch[:])
			u.Epoch = access.Epoch(next[:])
			m.users[id] = u
		}
	}
	return got, want
}

func (m *identityModel) user(id string) (access.User, bool) {
	u, stored := m.users[id]
	if !stored && id == access.RootUser {
		return access.User{ID: access.RootUser, Name: "root"}, true
	}
	return u, stored
}

func (m *identityModel) userStep(ctx context.Context) (got, want error) {
	id := m.pick(modelUsers)
	old, found := m.user(id)
	_, stored := m.users[id]
	hasKeys := anyValue(m.keys, func(k access.AccessKey) bool { return k.User == id })
	u := access.User{ID: id, Restricted: id != access.RootUser && m.IntN(4) > 0, Disabled: m.IntN(2) == 0, Policies: m.some("a", "b", "c", "admin"), Groups: m.some(modelNames...)}
	if u.Restricted && m.IntN(2) == 0 {
		u.Trust = access.Trust{Provider: m.pick(modelNames), Rules: access.NewTrustRules(access.TrustRule{"sub": m.pick(modelNames)})}
	}
	conflict := cmp.Or(
		when(found && u.Restricted != old.Restricted, txn.ErrRestrictedFixed),
		when(lacks(m.policies, u.Policies.Without("admin")), txn.ErrPolicyNotFound),
		when(lacks(m.groups, u.Groups), txn.ErrUserGroupNotFound),
		when(u.IsRole() && lacks(m.providers, access.NewNames(u.Trust.Provider)), txn.ErrProviderNotFound),
		when(u.IsRole() && hasKeys, txn.ErrRoleWithKeys),
	)
	var request access.Epoch
	switch n := m.IntN(7); n {
	case 0:
		if want = cmp.Or(when(!stored, txn.ErrUserNotFound), when(hasKeys || id == access.RootUser && old.HasTail(), txn.ErrUserInUse)); want == nil {
			delete(m.users, id)
		}
		return m.c.DeleteUser(ctx, id), want
	case 1, 2:
		got, want = m.c.CreateUser(ctx, u), cmp.Or(when(stored, txn.ErrUserExists), conflict)
		request = access.Epoch(m.r.proposed[len(m.r.proposed)-1].(*access.CreateUser).Request)
	default:
		was := old
		was.Disabled = was.Disabled != (n == 3)
		u.Epoch = []access.Epoch{{}, old.Epoch, access.NewEpoch()}[m.IntN(3)]
		got, want = m.c.ChangeUser(ctx, was, u), cmp.Or(when(!found, txn.ErrUserNotFound), when(was != old, txn.ErrAccessChanged), conflict)
		request = access.Epoch(m.r.proposed[len(m.r.proposed)-1].(*access.ChangeUser).Request)
	}
	if revokes := u.Epoch != (access.Epoch{}) && u.Epoch != old.Epoch; !revokes {
		if u.Epoch = old.Epoch; !found || u.Trust != old.Trust {
			u.Epoch = request
		}
	}
	if want == nil {
		m.users[id] = u
	}
	return got, want
}

func (m *identityModel) keyStep(ctx context.Context) (got, want error) {
	k := access.AccessKey{ID: m.pick(modelKeyIDs), User: m.pick(modelUsers), Disabled: m.IntN(2) == 0, Scope: [][]byte{nil, {1}, {2}}[m.IntN(3)]}
	old, found := m.keys[k.ID]
	switch m.IntN(6) {
	case 0:
		delete(m.keys, k.ID)
		return m.c.DeleteKey(ctx, k.ID), when(!found, txn.ErrKeyNotFound)
	case 1:
		k = access.AccessKey{ID: k.ID, User: access.RootUser, Disabled: true}
		if got, want = m.c.DisableRootKey(ctx, k.ID, k.Created), when(found, txn.ErrKeyExists); want == nil {
			m.users[access.RootUser], _ = m.user(access.RootUser)
		}
	case 2:
		got, want = m.c.ChangeKey(ctx, old, k), cmp.Or(when(!found, txn.ErrKeyNotFound), when(old.User != k.User, txn.ErrInvalid))
	default:
		u, stored := m.users[k.User]
		got, want = m.c.CreateKey(ctx, k), cmp.Or(when(!stored, txn.ErrUserNotFound), when(found, txn.ErrKeyExists), when(u.IsRole(), txn.ErrRoleWithKeys))
	}
	if want == nil {
		m.keys[k.ID] = k
	}
	return got, want
}

// principal returns nil for a user that does not exist.
func (m *identityModel) principal(k *access.AccessKey, id string) *access.Principal {
	u, found := m.user(id)
	if !found {
		return nil
	}
	p := &access.Principal{Key: k, User: u}
	for _, name := range []string{"a", "admin", "b", "c"} {
		if u.Policies.Has(name) || anyValue(m.groups, func(g access.UserGroup) bool { return u.Groups.Has(g.Name) && g.Policies.Has(name) }) {
			p.Policies = append(p.Policies, access.NamedPolicy{Name: name, Document: m.policies[name].Document})
		}
	}
	return p
}

func byName[V any](rows map[string]V) (all []V) {
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		all = append(all, rows[name])
	}
	return all
}

// compare reads everything and compares it with the model. This also fills the caches, which the next step must
// invalidate.
func (m *identityModel) compare(t *testing.T) {
	ctx := t.Context()
	equals := func(want any, absent error) func(any, error) {
		return func(got any, err error) {
			t.Helper()
			if !reflect.DeepEqual(got, want) || !errors.Is(err, when(reflect.ValueOf(want).IsNil(), absent)) {
				t.Fatalf("got %+v, %v; want %+v", got, err, want)
			}
		}
	}
	equals(byName(m.users), nil)(m.c.Users(ctx))
	equals(byName(m.keys), nil)(m.c.Keys(ctx))
	equals(byName(m.policies), nil)(m.c.Policies(ctx))
	equals(byName(m.groups), nil)(m.c.UserGroups(ctx))
	equals(byName(m.providers), nil)(m.c.Providers(ctx))
	for _, id := range modelUsers {
		equals(m.principal(nil, id), txn.ErrUserNotFound)(m.c.UserPrincipal(ctx, id, txn.ReadRecent))
	}
	for _, id := range modelKeyIDs {
		k := m.keys[id]
		equals(m.principal(&k, k.User), txn.ErrKeyNotFound)(m.c.KeyPrincipal(ctx, id, txn.ReadRecent))
		equals(m.principal(&access.AccessKey{ID: id, User: access.RootUser, Disabled: k.Disabled}, access.RootUser), nil)(m.c.RootPrincipal(ctx, id, txn.ReadRecent))
	}
	for _, issuer := range modelIssuers {
		var want *access.ProviderRoles
		for _, p := range byName(m.providers) {
			if p.Issuer != issuer {
				continue
			}
			one := &access.ProviderRoles{Provider: p}
			if want == nil {
				want = one
			} else {
				want.Others = append(want.Others, one)
			}
			for _, u := range byName(m.users) {
				if u.Trust.Provider == p.Name {
					one.Roles = append(one.Roles, u)
				}
			}
		}
		equals(want, txn.ErrProviderNotFound)(m.c.ProviderRoles(ctx, issuer, txn.ReadRecent))
	}
}

// Duplicates of earlier commands arrive at random. They must get their original result and change nothing.
func TestAccessRowsFollowTheModel(t *testing.T) {
	testrace.Skip(t, "shares no memory")
	random := testrand.New(t)
	for round := range 6 {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) {
			m := &identityModel{
				Rand: random, users: map[string]access.User{}, keys: map[string]access.AccessKey{},
				policies: map[string]access.NamedPolicy{}, groups: map[string]access.UserGroup{}, providers: map[string]access.Provider{},
			}
			m.c, m.r = newCatalog(t, []txn.Version{txn.Version7, txn.Version8}[round%2])
			var results []error
			for step := range 500 {
				steps := []func(context.Context) (error, error){m.itemStep, m.itemStep, m.userStep, m.userStep, m.keyStep}
				got, want := steps[m.IntN(len(steps))](t.Context())
				if !errors.Is(got, want) {
					t.Fatalf("step %d: %T %+[2]v = %v, want %v", step, m.r.proposed[step], got, want)
				}
				results = append(results, want)
				again := m.IntN(len(results))
				m.r.b.want(m.r.proposed[again], results[again])
				m.compare(t)
			}
			if report, err := verifyBytes(backupOf(t, m.r.b)); err != nil || len(report.Problems) > 0 {
				t.Errorf("row check: %q, %v", report.Problems, err)
			}
		})
	}
}
