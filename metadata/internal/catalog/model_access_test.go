package catalog

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// accessModel models users, keys, settings and domains with maps. It is part of the reference model in
// model_test.go.
type accessModel struct {
	owners   map[string]string // the owner of each bucket
	users    map[string]access.User
	keys     map[string]access.AccessKey
	settings map[[2]string]string
	domains  map[string]string        // the bucket of each domain
	quotas   map[string]objects.Quota // the quota of each user
}

func newAccessModel() accessModel {
	return accessModel{
		owners: map[string]string{"b": "me"}, users: map[string]access.User{}, keys: map[string]access.AccessKey{},
		settings: map[[2]string]string{}, domains: map[string]string{}, quotas: map[string]objects.Quota{},
	}
}

func (a *accessModel) forget(bucket string) {
	delete(a.owners, bucket)
	maps.DeleteFunc(a.settings, func(k [2]string, _ string) bool { return k[0] == bucket })
	maps.DeleteFunc(a.domains, func(_, of string) bool { return of == bucket })
}

func (m *model) applyAccess(cmd txn.Command) error {
	a := &m.access
	switch x := cmd.(type) {
	case *access.CreateUser:
		return m.once(x.Request, func() error {
			if _, ok := a.users[x.User.ID]; ok {
				return txn.ErrUserExists
			}
			u := x.User
			if m.version >= txn.Version7 {
				u.Epoch = access.Epoch(x.Request)
			}
			a.users[u.ID] = u
			return nil
		})
	case *deleteUser:
		return m.once(x.Request, func() error { return a.deleteUser(x.ID) })
	case *access.CreateKey:
		return m.once(x.Request, func() error {
			if _, ok := a.users[x.Key.User]; !ok {
				return txn.ErrUserNotFound
			}
			if _, ok := a.keys[x.Key.ID]; ok {
				return txn.ErrKeyExists
			}
			a.keys[x.Key.ID] = x.Key
			return nil
		})
	case *access.ChangeKey:
		return m.once(x.Request, func() error { return a.changeKey(x) })
	case *access.DeleteKey:
		return m.once(x.Request, func() error {
			if _, ok := a.keys[x.ID]; !ok {
				return txn.ErrKeyNotFound
			}
			delete(a.keys, x.ID)
			return nil
		})
	case *feeds.ChangeSetting:
		return m.once(x.Request, func() error {
			if m.buckets[x.Bucket] == nil {
				return txn.ErrBucketNotFound
			}
			at := [2]string{x.Bucket, string(x.Setting)}
			if a.settings[at] = string(x.Document); len(x.Document) == 0 {
				delete(a.settings, at)
			}
			return nil
		})
	case *objects.BindDomain:
		return m.once(x.Request, func() error {
			of, taken := a.domains[x.Domain.Name]
			switch {
			case m.buckets[x.Domain.Bucket] == nil:
				return txn.ErrBucketNotFound
			case taken && of != x.Domain.Bucket:
				return txn.ErrDomainTaken
			}
			a.domains[x.Domain.Name] = x.Domain.Bucket
			return nil
		})
	case *objects.UnbindDomain:
		return m.once(x.Request, func() error {
			if m.buckets[x.Bucket] == nil {
				return txn.ErrBucketNotFound
			}
			if a.domains[x.Name] == x.Bucket {
				delete(a.domains, x.Name)
			}
			return nil
		})
	}
	panic(fmt.Sprintf("%T", cmd))
}

func (a *accessModel) deleteUser(id string) error {
	if _, ok := a.users[id]; !ok {
		return txn.ErrUserNotFound
	}
	for _, k := range a.keys {
		if k.User == id {
			return txn.ErrUserInUse
		}
	}
	for _, owner := range a.owners {
		if owner == id {
			return txn.ErrUserInUse
		}
	}
	delete(a.users, id)
	delete(a.quotas, id)
	return nil
}

func (a *accessModel) changeKey(x *access.ChangeKey) error {
	k, ok := a.keys[x.Key.ID]
	if !ok {
		return txn.ErrKeyNotFound
	}
	is, err := txn.Digest16(k.Code)
	switch {
	case err != nil:
		return err
	case is != x.Was:
		return txn.ErrKeyChanged
	case k.User != x.Key.User:
		return txn.ErrInvalid
	}
	a.keys[x.Key.ID] = x.Key
	return nil
}

func (a *accessModel) compare(t *testing.T, b *bench) {
	t.Helper()
	users, keys, settings, domains := map[string]access.User{}, map[string]access.AccessKey{}, map[[2]string]string{}, map[string]string{}
	err := txn.Scan(b.DB, nil, func(k, v []byte) error {
		switch k[0] {
		case txn.RowUser:
			var u access.User
			defer func() { users[string(k[1:])] = u }()
			return codec.Decode(v, u.Code)
		case txn.RowAccess:
			var key access.AccessKey
			defer func() { keys[string(k[1:])] = key }()
			return codec.Decode(v, key.Code)
		case txn.RowDomain:
			var d objects.Domain
			defer func() { domains[string(k[1:])] = d.Bucket }()
			return codec.Decode(v, d.Code)
		case txn.RowSetting:
			var document []byte
			bucket, name, _ := strings.Cut(string(k[1:]), "\x00")
			defer func() { settings[[2]string{bucket, name}] = string(document) }()
			return codec.Decode(v, objects.CodeSetting(&document))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(users, a.users) || !maps.Equal(settings, a.settings) || !maps.Equal(domains, a.domains) {
		t.Fatalf("users %v, settings %v, domains %v; want %v, %v, %v", users, settings, domains, a.users, a.settings, a.domains)
	}
	same := func(x, y access.AccessKey) bool { return fmt.Sprint(x) == fmt.Sprint(y) }
	if !maps.EqualFunc(keys, a.keys, same) {
		t.Fatalf("keys %v, want %v", keys, a.keys)
	}
}

func (g *generator) user() string { return []string{"me", "usr-1", "usr-2"}[g.IntN(3)] }

// access returns a random command on users, keys, settings or domains.
func (g *generator) access(id uint64) txn.Command {
	request := testRequest(id)
	key := access.AccessKey{
		ID: []string{"K1", "K2", "K3"}[g.IntN(3)], User: g.user(), Disabled: g.IntN(2) == 0,
		Created: time.Unix(0, 0).UTC(), Sealed: []byte{byte(g.IntN(3))},
	}
	domain := []string{"a.example", "b.example"}[g.IntN(2)]
	switch g.IntN(9) {
	case 0:
		return &access.CreateUser{Request: request, User: access.User{ID: g.user(), Created: time.Unix(int64(id), 0).UTC()}}
	case 1:
		return &deleteUser{Request: request, ID: g.user()}
	case 2:
		return &access.CreateKey{Request: request, Key: key}
	case 3:
		was := key
		was.Disabled, was.Sealed = g.IntN(2) == 0, []byte{byte(g.IntN(3))}
		digest, err := txn.Digest16(was.Code)
		if err != nil {
			panic(err)
		}
		return &access.ChangeKey{Request: request, Was: digest, Key: key}
	case 4:
		return &access.DeleteKey{Request: request, ID: key.ID}
	case 5:
		document := []byte([]string{"", "{}", "[1]"}[g.IntN(3)])
		return &feeds.ChangeSetting{Request: request, Bucket: g.bucket(), Setting: []objects.Setting{objects.SettingACL, objects.SettingCORS}[g.IntN(2)], Document: document}
	case 6:
		return &objects.BindDomain{Request: request, Domain: objects.Domain{Name: domain, Bucket: g.bucket()}}
	case 7:
		return &objects.UnbindDomain{Request: request, Bucket: g.bucket(), Name: domain}
	default:
		from := objects.SeenObject{Bucket: g.bucket(), Key: g.key()}
		if len(g.seen) > 0 && g.IntN(3) > 0 {
			from = g.seen[g.IntN(len(g.seen))]
		}
		return &objects.ExpireObject{Request: request, From: from}
	}
}
