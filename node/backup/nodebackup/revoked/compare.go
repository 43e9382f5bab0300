package revoked

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/datadir"
)

// comparison compares the keys and users of a backup with later registries.
type comparison struct {
	Result
	backup metadata.Credentials
	open   metadata.Credentials // those that no registry has decided yet
	ring   sealing.Ring
	// hasLimits says that the backup's cluster version has disabled users, epochs and expiry times.
	hasLimits  bool
	uncompared []string // the enabled keys whose secrets could not be compared
}

func newComparison(backup metadata.Credentials, version metadata.Version, ring sealing.Ring) *comparison {
	open := metadata.Credentials{Users: slices.Clone(backup.Users), Keys: slices.Clone(backup.Keys)}
	if !slices.ContainsFunc(open.Users, func(u metadata.User) bool { return u.ID == iam.RootID }) {
		open.Users = append(open.Users, metadata.User{ID: iam.RootID, Name: "root", Created: time.Now()})
	}
	return &comparison{backup: backup, open: open, ring: ring, hasLimits: version >= metadata.Version7}
}

func (c *comparison) done() bool { return len(c.open.Users)+len(c.open.Keys) == 0 }

func (c *comparison) list(kind Kind, id string, why Reason) {
	c.Revoked = append(c.Revoked, Item{kind, id, why, []string{"partctl", string(kind), "enable", id}})
}

// compare decides the keys and users that the registry has, or once had.
func (c *comparison) compare(later *datadir.LaterRegistry) {
	users, keys := map[string]*metadata.User{}, map[string]*metadata.AccessKey{}
	for i, u := range later.Users {
		users[u.ID] = &later.Users[i]
	}
	for i, k := range later.Keys {
		keys[k.ID] = &later.Keys[i]
	}
	neverHad := func(created time.Time) bool { return !later.Forked.IsZero() && created.After(later.Forked) }
	revokedUsers := map[string]bool{}
	c.open.Users = slices.DeleteFunc(c.open.Users, func(was metadata.User) bool {
		if users[was.ID] == nil && was.ID != iam.RootID && neverHad(was.Created) {
			return false
		}
		revokedUsers[was.ID] = c.compareUser(was, users[was.ID])
		return true
	})
	c.open.Keys = slices.DeleteFunc(c.open.Keys, func(was metadata.AccessKey) bool {
		if keys[was.ID] == nil && neverHad(was.Created) {
			return false
		}
		c.compareKey(was, keys[was.ID], revokedUsers[was.User])
		return true
	})
}

// compareUser reports whether a user was revoked. is is nil if the user no longer exists.
func (c *comparison) compareUser(was metadata.User, is *metadata.User) bool {
	var why Reason
	switch {
	case was.ID == iam.RootID: // exists even without a row
	case is == nil || !is.Created.Equal(was.Created):
		why = Deleted
	case is.Disabled:
		why = Disabled
	}
	if !c.hasLimits {
		return why != ""
	}
	u := was
	if why == Deleted || is != nil && is.Epoch != was.Epoch {
		u.Epoch = metadata.NewEpoch() // its sessions have ended
	}
	if why != "" && !was.Disabled {
		u.Disabled = true
		c.list(User, u.ID, why)
	}
	if u != was {
		c.Amended.Users = append(c.Amended.Users, u)
	}
	return why != ""
}

// compareKey is like compareUser, for a key.
func (c *comparison) compareKey(was metadata.AccessKey, is *metadata.AccessKey, userRevoked bool) {
	var why Reason
	switch {
	case was.Disabled:
	case is == nil || is.User != was.User:
		why = Deleted
	case is.Disabled:
		why = Disabled
	case userRevoked && !c.hasLimits:
		why = UserRevoked
	default:
		why = c.compareSecrets(was, *is)
	}
	k := was
	if why != "" {
		k.Disabled = true
		c.list(Key, k.ID, why)
	}
	if c.hasLimits && is != nil && !is.Expires.IsZero() && (was.Expires.IsZero() || is.Expires.Before(was.Expires)) {
		k.Expires = is.Expires
	}
	if why != "" || !k.Expires.Equal(was.Expires) {
		c.Amended.Keys = append(c.Amended.Keys, k)
	}
}

// generatedID matches the ID of a key whose secret the cluster has generated.
var generatedID = regexp.MustCompile(`^PS[A-Z2-7]{18}$`)

// compareSecrets returns "" unless the key has another secret. Re-encryption also changes the stored form.
func (c *comparison) compareSecrets(was, is metadata.AccessKey) Reason {
	if bytes.Equal(was.Sealed, is.Sealed) {
		return ""
	}
	old, errOld := c.ring.Open(was.ID, was.Sealed)
	current, errCurrent := c.ring.Open(is.ID, is.Sealed)
	oldKey, _ := sealing.KeyOf(was.Sealed)
	currentKey, _ := sealing.KeyOf(is.Sealed)
	switch {
	case errOld == nil && errCurrent == nil && old == current:
		return ""
	case errOld == nil && errCurrent == nil, oldKey == currentKey, len(was.Sealed) != len(is.Sealed), !was.Created.Equal(is.Created):
		return NewSecret
	case generatedID.MatchString(was.ID): // such a key is rotated to a new ID, so do not lock out every client
		c.uncompared = append(c.uncompared, was.ID)
		return ""
	}
	return UnknownSecret
}

// addRootKeys disables the root keys of the settings that the registry has disabled. Only then do they have a row.
func (c *comparison) addRootKeys(later *datadir.LaterRegistry) {
	for _, k := range later.Keys {
		if k.Configured() && k.Disabled {
			c.disableRootKey(k.ID, Disabled)
		}
	}
}

func (c *comparison) disableRootKey(id string, why Reason) {
	if slices.ContainsFunc(slices.Concat(c.backup.Keys, c.Amended.Keys), func(k metadata.AccessKey) bool { return k.ID == id }) {
		return
	}
	c.Amended.Keys = append(c.Amended.Keys, metadata.AccessKey{ID: id, User: iam.RootID, Disabled: true, Created: time.Now()})
	c.list(Key, id, why)
}

// result lists the users first, because a key works only once its user is enabled.
func (c *comparison) result() Result {
	slices.SortFunc(c.Revoked, func(a, b Item) int { return cmp.Or(cmp.Compare(b.Kind, a.Kind), cmp.Compare(a.ID, b.ID)) })
	if len(c.uncompared) > 0 {
		c.Problems = append(c.Problems, fmt.Sprintf("these keys were re-encrypted with a key-encryption key that partctl did not find, "+
			"and stay enabled: %s. If you gave one of them a new secret, disable it", strings.Join(c.uncompared, ", ")))
	}
	return c.Result
}
