package minioiam

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

// user plans a restricted user, and the key that has its name and password.
func (m *importer) user(s *step) error {
	spec, err := m.userSpec(s)
	if err != nil {
		return err
	}
	row, err := iam.BuildUser(spec)
	if err != nil {
		return err
	}
	inDisabledGroup := slices.ContainsFunc(m.groupsOf[s.Name], func(name string) bool { return m.groups[name].Status.disabled() })
	if row.Disabled = m.users[s.Name].Status.disabled() || inDisabledGroup; row.Disabled {
		s.note("it is disabled")
	}
	if m.exported.Unix() > 0 {
		row.Created = m.exported // identifies the user if the import stops before its key
	}
	key, hasKey, err := m.buildKey(s, iam.KeySpec{User: row.ID, ID: s.Name, Secret: m.users[s.Name].SecretKey}, false)
	was, exists := m.cluster.users[row.ID]
	switch {
	case err != nil:
	case exists && (!was.Restricted || was.IsRole() || !hasKey && !was.Created.Equal(row.Created)):
		err = fmt.Errorf("a different user %s exists", row.ID)
	case exists && (was.Policies != row.Policies || was.Groups != row.Groups || was.Disabled != row.Disabled):
		err = fmt.Errorf("the user %s exists with other policies, other groups or another state", row.ID)
	}
	if err != nil {
		return err
	}
	if !exists {
		create(s, m.cluster.users, row.ID, row, m.service.Registry.CreateUser)
	}
	if !hasKey {
		create(s, m.cluster.keys, key.ID, key, m.service.Registry.CreateKey)
	}
	m.userIDs[s.Name] = row.ID
	return nil
}

// userSpec returns a user's policies and groups.
func (m *importer) userSpec(s *step) (spec iam.UserSpec, err error) {
	spec = iam.UserSpec{Name: s.Name, Restricted: true}
	if spec.Policies, err = m.attached(s, m.userPolicies[s.Name]); err != nil {
		return spec, err
	}
	for _, name := range m.groupsOf[s.Name] {
		switch {
		case !m.hasGroup[name]:
			return spec, fmt.Errorf("its group %.100q was skipped", name)
		case len(spec.Groups) == metadata.MaxNames:
			return spec, fmt.Errorf("it is in more than %d groups", metadata.MaxNames)
		}
		spec.Groups = append(spec.Groups, validName(name))
	}
	return spec, nil
}

// account plans a service account as a key of its parent.
func (m *importer) account(s *step) (err error) {
	a := m.accounts[s.Name]
	spec := iam.KeySpec{User: m.userIDs[a.Parent], ID: s.Name, Secret: a.SecretKey, Description: a.description()}
	switch _, ofUser := m.users[a.Parent]; {
	case a.Claims.Sub+a.Claims.LDAPUser+a.Claims.RoleARN != "":
		return errExternal
	case s.Name == "site-replicator-0":
		return errors.New("it belongs to MinIO's site replication")
	case ofUser && spec.User == "":
		return fmt.Errorf("its user %.100q was skipped", a.Parent)
	case ofUser:
	case a.Parent == "" || a.Parent != m.root:
		return fmt.Errorf("its user %.100q is not in the archive; if that is MinIO's root user, name it with --root-user", a.Parent)
	default:
		spec.User = iam.Root
	}
	if spec.Scope, s.Notes, err = a.scope(m.translatorOf(a)); err != nil {
		return err
	}
	if a.Expiration.Unix() > 0 {
		if spec.Expires = a.Expiration.Truncate(time.Second); spec.Expires.Before(time.Now()) {
			s.note("it has expired")
		}
	}
	key, exists, err := m.buildKey(s, spec, a.Status.disabled())
	if err != nil || exists {
		return err
	}
	if key.User == iam.Root {
		s.note("it belongs to %s", iam.Root)
		s.writes = append(s.writes, m.service.RegisterRoot)
	}
	create(s, m.cluster.keys, key.ID, key, m.service.Registry.CreateKey)
	return nil
}

// translatorOf returns the translator of a service account's inline policy.
func (m *importer) translatorOf(a serviceAccount) translator {
	t := m.translator
	t.inline = true
	if _, ofUser := m.users[a.Parent]; !ofUser {
		t.root = m.root
	}
	return t
}

// scope returns the inline policy, or nil if the key has all permissions of its parent.
func (a serviceAccount) scope(t translator) (scope []byte, notes []string, err error) {
	if len(a.SessionPolicy) == 0 || string(a.SessionPolicy) == "null" {
		if a.Claims.Kind == "embedded-policy" {
			err = errors.New("its inline policy is not in the archive")
		}
		return nil, nil, err
	}
	d, err := decode(a.SessionPolicy)
	if err != nil || d.Version == "" && d.ID == "" && d.Statement == nil {
		return nil, nil, err
	}
	statements, notes := t.policy(d)
	return encode(statements...), notes, nil
}

// description joins the name and the description into one line that fits a key.
func (a serviceAccount) description() string {
	const maxSize = 256
	text := strings.Join(slices.DeleteFunc([]string{a.Name, a.Description}, func(s string) bool { return s == "" }), ": ")
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " ")
	return strings.ToValidUTF8(text[:min(len(text), maxSize)], "")
}

// buildKey returns the row of a key, and whether the cluster has that very key. It accepts a short
// secret, because applications already use it.
func (m *importer) buildKey(s *step, spec iam.KeySpec, disabled bool) (key metadata.AccessKey, exists bool, err error) {
	if spec.ID == "" || spec.Secret == "" {
		return key, false, errors.New("its name or secret is empty")
	}
	builder := iam.Service{Ring: m.service.Ring, RootKeyID: m.service.RootKeyID, AllowShortSecrets: true}
	if key, _, err = builder.BuildKey(spec); err != nil {
		return key, false, err
	}
	if spec.Validate(m.service.AllowShortSecrets) != nil {
		s.note(`its secret is short; replace it with "partctl key rotate"`)
	}
	if key.Disabled = disabled; disabled {
		s.note("it is disabled")
	}
	was, exists := m.cluster.keys[key.ID]
	if !exists {
		return key, false, nil
	}
	switch secret, err := m.service.Ring.Open(was.ID, was.Sealed); {
	case err != nil || secret != spec.Secret || was.User != key.User:
		return key, false, errors.New("a different access key with this ID exists")
	case !bytes.Equal(was.Scope, key.Scope) || !was.Expires.Equal(key.Expires) || was.Disabled != key.Disabled:
		return key, false, errors.New("the access key exists with another scope, expiry or state")
	}
	return key, true, nil
}
