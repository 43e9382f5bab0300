// Package minioiam imports the archive that "mc admin cluster iam export" writes.
//
// An import only creates rows, each with all its limits, so it can stop and be repeated at any point.
// An item that cannot be imported is skipped with all that depends on it, because it may hold a Deny.
//
// A CatchUp also changes and deletes rows. It undoes no revocation, and gives no user a permission that it has on
// neither side.
package minioiam

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

// importer decides what to write.
type importer struct {
	*archive
	service *iam.Service
	root    string // MinIO's root user
	cluster rows
	steps   []step

	translator translator // of named policies

	// What was not skipped, by its name in the archive.
	hasPolicy, hasGroup map[string]bool
	userIDs             map[string]string
}

// rows are those of the cluster and those that are planned, by name or ID.
type rows struct {
	policies map[string]metadata.NamedPolicy
	groups   map[string]metadata.UserGroup
	users    map[string]metadata.User
	keys     map[string]metadata.AccessKey
}

// step is the plan for one item.
type step struct {
	admin.ImportedItem
	writes []func(context.Context) error
}

func (s *step) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// create plans to write a row.
func create[T any](s *step, planned map[string]T, name string, row T, write func(context.Context, T) error) {
	planned[name] = row
	s.writes = append(s.writes, func(ctx context.Context) error { return write(ctx, row) })
}

// Import creates the identities of an archive. After an error, the result has the items that were done.
func Import(ctx context.Context, s *iam.Service, q admin.UserImport) (admin.ImportedUsers, error) {
	result := admin.ImportedUsers{Applied: !q.DryRun}
	a, err := readArchive(q.Archive)
	if err != nil {
		return result, iam.InvalidError(fmt.Sprintf(`cannot read the archive: %v; use the file that "mc admin cluster iam export" writes`, err))
	}
	m := newImporter(a, s, q.RootUser)
	if err := m.cluster.load(ctx, s.Registry); err != nil {
		return result, err
	}
	m.plan()
	for _, step := range m.steps {
		if q.DryRun {
			step.writes = nil
		}
		for _, write := range step.writes {
			if err := write(ctx); err != nil {
				return result, fmt.Errorf("the import stopped at %s %q, and continues if you repeat it: %w", step.Kind, step.Name, err)
			}
		}
		result.Items = append(result.Items, step.ImportedItem)
	}
	return result, nil
}

// newImporter returns an importer for an empty cluster.
func newImporter(a *archive, s *iam.Service, rootUser string) *importer {
	return &importer{
		archive: a, service: s, root: cmp.Or(rootUser, s.RootKeyID),
		cluster:   rows{map[string]metadata.NamedPolicy{}, map[string]metadata.UserGroup{}, map[string]metadata.User{}, map[string]metadata.AccessKey{}},
		hasPolicy: map[string]bool{}, hasGroup: map[string]bool{}, userIDs: map[string]string{},
	}
}

func (r *rows) load(ctx context.Context, registry iam.Registry) error {
	return cmp.Or(
		index(ctx, &r.policies, registry.Policies, func(p metadata.NamedPolicy) string { return p.Name }),
		index(ctx, &r.groups, registry.UserGroups, func(g metadata.UserGroup) string { return g.Name }),
		index(ctx, &r.users, registry.Users, func(u metadata.User) string { return u.ID }),
		index(ctx, &r.keys, registry.Keys, func(k metadata.AccessKey) string { return k.ID }),
		registry.Require(metadata.Version8),
	)
}

func index[T any](ctx context.Context, to *map[string]T, read func(context.Context) ([]T, error), name func(T) string) error {
	all, err := read(ctx)
	*to = map[string]T{}
	for _, row := range all {
		(*to)[name(row)] = row
	}
	return err
}

var errExternal = errors.New(`it belongs to an LDAP or OpenID Connect identity; see "partctl role --help"`)

func (m *importer) plan() {
	for name := range sorted(m.policies) {
		m.add(kindPolicy, name, m.policy)
	}
	for name := range sorted(m.groups) {
		m.add(kindGroup, name, m.group)
	}
	for name := range sorted(m.users) {
		m.add(kindUser, name, m.user)
	}
	for name := range sorted(m.accounts) {
		m.add(kindKey, name, m.account)
	}
	for _, name := range union(missing(m.userPolicies, m.users), missing(m.externalPolicies, m.users), missing(m.groupPolicies, m.groups)) {
		m.add("mapping", name, func(*step) error { return errExternal })
	}
	for item, reason := range sorted(m.leftOut) {
		kind, name, _ := strings.Cut(item, "/")
		if !slices.Contains([]string{"policy", "group", "user", "key", "mapping"}, kind) {
			kind = "file"
		}
		m.add(kind, name, func(*step) error { return errors.New(reason) })
	}
	for _, name := range m.unknown {
		m.add("file", name, func(*step) error { return errors.New("this release does not know the file") })
	}
}

// missing returns the names that have policies but no entry.
func missing[T any](mappings map[string]mapping, entries map[string]T) (names list) {
	for name, m := range mappings {
		if _, ok := entries[name]; !ok && m.Policy != "" {
			names = append(names, name)
		}
	}
	return names
}

// add plans one item. An error of decide is the reason to skip it.
func (m *importer) add(kind, name string, decide func(*step) error) {
	s := step{ImportedItem: admin.ImportedItem{Kind: kind, Name: name, Result: admin.ImportUnchanged}}
	if err := decide(&s); err != nil {
		s.Result, s.Notes, s.writes = admin.ImportSkipped, []string{err.Error()}, nil
	} else if len(s.writes) > 0 {
		s.Result = admin.ImportCreated
	}
	m.steps = append(m.steps, s)
}

// validName replaces a name that no policy or group can have.
func validName(name string) string {
	if iam.CheckName("", name) != nil {
		return fmt.Sprintf("minio-%.8x", sha256.Sum256([]byte(name)))
	}
	return name
}

// policyName also avoids the built-in policies, which allow more than MinIO's of the same name.
func policyName(name string) string {
	if iam.IsBuiltIn(name) {
		return "minio-" + name
	}
	return validName(name)
}

func (m *importer) policy(s *step) error {
	d, err := decode(m.policies[s.Name])
	if err != nil {
		return err
	}
	statements, notes := m.translator.policy(d)
	name := policyName(s.Name)
	if s.Notes = notes; name != s.Name {
		s.note("its name here is %s", name)
	}
	if err := m.addPolicy(s, name, encode(statements...)); err != nil {
		return err
	}
	m.hasPolicy[s.Name] = true
	return nil
}

func (m *importer) addPolicy(s *step, name string, text []byte) error {
	if _, err := iam.CheckPolicy(name, text); err != nil {
		return err
	}
	if was, exists := m.cluster.policies[name]; !exists {
		create(s, m.cluster.policies, name, metadata.NamedPolicy{Name: name, Document: text, Created: time.Now()}, m.service.Registry.CreatePolicy)
	} else if !bytes.Equal(was.Document, text) {
		return fmt.Errorf("a different policy %q exists", name)
	}
	return nil
}

// attached returns the new names of the policies of a user or group.
func (m *importer) attached(s *step, policies mapping) (names []string, _ error) {
	for _, name := range union(policies.names()) {
		switch {
		case m.policies[name] == nil:
			s.note("its policy %.100q is not in the archive, and grants nothing", name)
		case !m.hasPolicy[name]:
			return nil, fmt.Errorf("its policy %.100q was skipped", name)
		case len(names) == metadata.MaxNames:
			return nil, fmt.Errorf("it has more than %d policies; merge some in MinIO and export again", metadata.MaxNames)
		default:
			names = append(names, policyName(name))
		}
	}
	return names, nil
}

func (m *importer) group(s *step) error {
	g, policies := m.groups[s.Name], m.groupPolicies[s.Name]
	if g.Status.disabled() {
		s.note("it is disabled, so its members are imported as disabled; recent releases of MinIO refuse all their requests too")
	}
	names, err := m.attached(s, policies)
	if err != nil {
		return err
	}
	row := metadata.UserGroup{Name: validName(s.Name), Policies: metadata.NewNames(names...), Created: time.Now()}
	if row.Name != s.Name {
		s.note("its name here is %s", row.Name)
	}
	for _, u := range m.cluster.users {
		if u.Groups.Has(row.Name) && !slices.Contains(g.Members, u.Name) {
			return errors.New("a group with this name and other members exists")
		}
	}
	if was, exists := m.cluster.groups[row.Name]; !exists {
		create(s, m.cluster.groups, row.Name, row, m.service.Registry.CreateUserGroup)
	} else if was.Policies != row.Policies {
		return errors.New("a group with this name and other policies exists")
	}
	m.hasGroup[s.Name] = true
	return nil
}
