package minioiam

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/threeway"
)

// mergeKeys follows the merge of the users.
func (m *merger) mergeKeys() {
	for _, id := range keysOf(m.here.keys, m.there.keys) {
		if !m.foreign[item{kindUser, m.there.keys[id].User}] {
			m.mergeKey(item{kindKey, id})
		}
	}
	for id, k := range sorted(m.result.keys) {
		i := item{kindKey, id}
		_, hasUser := m.result.users[k.User]
		switch isNew := m.here.keys[id].User != k.User; {
		case k.User == iam.Root:
		case !hasUser:
			delete(m.result.keys, id)
			m.report(i, "does not work, because its user %q was deleted", k.User)
		case isNew && !k.Disabled && (m.hasMoreHere(k.User) || m.lostPassword(k.User)):
			k.Disabled = true
			m.result.keys[id] = k
			m.report(i, "is new in MinIO, and is disabled because the password or the permissions of its user %q were changed here", k.User)
		}
	}
}

func (m *merger) mergeKey(i item) {
	merged, exists := m.here.keys[i.id]
	there, existsThere := m.there.keys[i.id]
	outcome := m.decide(i)
	switch {
	case m.foreign[i], !existsThere && outcome == threeway.Keep:
		return
	case !existsThere && outcome == threeway.Take:
		delete(m.result.keys, i.id)
		return
	case !existsThere:
		if !merged.Disabled {
			m.reportConflict(i, "it is disabled")
		}
		merged.Disabled = true
		m.result.keys[i.id] = merged
		return
	case outcome == threeway.Keep:
	case !exists, outcome == threeway.Take && merged.User != there.User:
		merged, exists = there, true
		merged.Created = m.source.exported // see AssumeAllImported
	case outcome == threeway.Take && !m.hasMoreHere(there.User):
		merged.Disabled, merged.Expires, merged.Scope = there.Disabled, there.Expires, there.Scope
	default:
		merged = intersectKeys(merged, there)
		m.reportConflict(i, "it has the stricter state, expiry and scope of the two")
	}
	if exists {
		m.result.keys[i.id] = merged
		m.mergeSecret(i)
	}
}

// mergeSecret never keeps a secret working that MinIO may have replaced.
func (m *merger) mergeSecret(key item) {
	i, merged := item{kindSecret, key.id}, m.result.keys[key.id]
	isNew := m.here.keys[key.id].User != merged.User
	switch outcome := m.merge.Decide(i.String(), m.digest(m.here, i), m.digest(m.there, i)); {
	case outcome == threeway.Keep, isNew:
	case outcome == threeway.Take:
		merged.Sealed = m.there.keys[key.id].Sealed
	case m.record.Items[i.String()].Unknown:
		merged.Disabled = true
		m.report(key, "has another secret than in MinIO, and either may be newer, so it is disabled")
	default:
		m.report(key, "got a new secret both in MinIO and here, so only the one from here works")
	}
	m.result.keys[key.id] = merged
}

func intersectKeys(here, there metadata.AccessKey) metadata.AccessKey {
	here.Disabled = here.Disabled || there.Disabled || here.User != there.User
	if here.Expires.IsZero() || !there.Expires.IsZero() && there.Expires.Before(here.Expires) {
		here.Expires = there.Expires
	}
	switch {
	case len(here.Scope) == 0:
		here.Scope = there.Scope
	case len(there.Scope) > 0:
		here.Scope = intersect(here.Scope, there.Scope)
	}
	return here
}

// hasMoreHere reports whether a key from MinIO may get permissions from its user that it did not have there.
func (m *merger) hasMoreHere(user string) bool {
	merged, active := m.result.ofUser(user)
	there, activeThere := m.there.ofUser(user)
	return user != iam.Root && active && (!activeThere || !merged.within(there))
}

// lostPassword reports whether a user's password in MinIO was revoked here. Whoever knew it could create keys there.
func (m *merger) lostPassword(user string) bool {
	name := m.there.users[user].Name
	secret := item{kindSecret, name}
	return m.result.keys[name].Disabled || m.digest(m.result, secret) != m.digest(m.there, secret)
}
