package minioiam

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/threeway"
)

// The kinds of items. They are stored.
const (
	kindPolicy = "policy"
	kindGroup  = "group"
	kindUser   = "user"
	kindKey    = "key"
	kindSecret = "secret" // of a key; it changes independently of the key's limits
)

// item identifies a row by its name or ID here.
type item struct{ kind, id string }

func (i item) String() string { return i.kind + "/" + i.id }

func parseItem(name string) item {
	kind, id, _ := strings.Cut(name, "/")
	return item{kind, id}
}

// itemsOf returns the items that one of MinIO's becomes.
func itemsOf(kind, name string) []item {
	switch kind {
	case kindPolicy:
		return []item{{kind, policyName(name)}}
	case kindGroup:
		return []item{{kind, validName(name)}}
	case kindUser:
		return []item{{kind, iam.UserPrefix + name}, {kindKey, name}, {kindSecret, name}}
	case kindKey:
		return []item{{kind, name}, {kindSecret, name}}
	}
	return nil
}

// Record is what a catch-up must know of the previous one. The zero value is for the first import.
type Record struct {
	Items threeway.Base `json:"items"` // by KIND/ID
	// Key is the encrypted key of the digests of secrets. Without it, they cannot be used to guess a password.
	Key []byte `json:"key"`
}

const recordKeyID = "digests of MinIO's secrets"

// CatchUp compares MinIO's identities with those of the cluster. See DESIGN.md.
type CatchUp struct {
	service     *iam.Service
	source      *importer // has planned an import into an empty cluster
	here, there rows
	skipped     map[item]bool
	record      Record
	digestKey   string
}

// NewCatchUp reads both sides, and changes neither. rootUser is the name of MinIO's root user.
func NewCatchUp(ctx context.Context, s *iam.Service, data []byte, rootUser string, last Record) (*CatchUp, error) {
	a, err := readArchive(data)
	if err != nil {
		return nil, err
	}
	c := &CatchUp{service: s, source: newImporter(a, s, rootUser), skipped: map[item]bool{}, record: Record{last.Items.Clone(), last.Key}}
	if err := cmp.Or(c.loadHere(ctx), c.openKey()); err != nil {
		return nil, err
	}
	c.source.plan()
	c.there = c.source.cluster
	for _, s := range c.source.steps {
		for _, i := range itemsOf(s.Kind, s.Name) {
			c.skipped[i] = s.Result == admin.ImportSkipped && c.digest(c.there, i) == ""
		}
	}
	return c, nil
}

// loadHere includes the built-in policies, which have no rows.
func (c *CatchUp) loadHere(ctx context.Context) error {
	if err := c.here.load(ctx, c.service.Registry); err != nil {
		return err
	}
	policies, err := c.service.Policies(ctx)
	for _, p := range policies {
		if p.BuiltIn {
			c.here.policies[p.Name] = metadata.NamedPolicy{Name: p.Name, Document: p.Document}
		}
	}
	return err
}

// openKey makes a new key if there is none, or if its key-encryption key is gone.
func (c *CatchUp) openKey() (err error) {
	if c.digestKey, err = c.service.Ring.Open(recordKeyID, c.record.Key); err != nil {
		c.digestKey = rand.Text()
		for name := range c.record.Items {
			if strings.HasPrefix(name, kindSecret+"/") {
				c.record.Items[name] = threeway.Entry{Unknown: true}
			}
		}
	}
	c.record.Key, err = c.service.Ring.Seal(recordKeyID, c.digestKey)
	return err
}

// digest covers the fields of an item that decide about access. It is "" if r does not have the item.
func (c *CatchUp) digest(r rows, i item) string {
	switch i.kind {
	case kindPolicy:
		if p, ok := r.policies[i.id]; ok {
			return digestOf("", statementsOf(p.Document))
		}
	case kindGroup:
		if g, ok := r.groups[i.id]; ok {
			return digestOf("", g.Policies.List())
		}
	case kindUser:
		if u, ok := r.users[i.id]; ok {
			return digestOf("", u.Disabled, u.Policies.List(), u.Groups.List())
		}
	case kindKey:
		if k, ok := r.keys[i.id]; ok {
			return digestOf("", k.User, k.Disabled, k.Expires.Unix(), statementsOf(k.Scope))
		}
	case kindSecret:
		if k, ok := r.keys[i.id]; ok {
			secret, _ := c.service.Ring.Open(k.ID, k.Sealed) // one that cannot be read equals none of MinIO's
			return digestOf(c.digestKey, k.ID, secret)
		}
	}
	return ""
}

// statementsOf leaves out the original text, so that a script that creates the same policy again changes nothing.
func statementsOf(stored []byte) string {
	if d, err := decode(stored); err == nil && strings.HasPrefix(d.ID, originalPrefix) {
		return string(encode(d.Statement...))
	}
	return string(stored)
}

func digestOf(key string, fields ...any) string {
	mac := hmac.New(sha256.New, []byte(key))
	fmt.Fprintln(mac, fields...)
	return fmt.Sprintf("%.16x", mac.Sum(nil))
}
