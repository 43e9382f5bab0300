package minioiam

import (
	"slices"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/threeway"
)

// The methods in this file make up for a Record that is missing, or does not belong to the registry. Call them
// before Plan.

// AssumeImported states that an earlier import has created one of MinIO's items. unchanged says that MinIO has not
// changed the item since.
func (c *CatchUp) AssumeImported(kind, name string, unchanged bool) {
	for _, i := range itemsOf(kind, name) {
		there := c.digest(c.there, i)
		c.record.Items[i.String()] = threeway.Entry{Digest: there, Unknown: !unchanged || there == "" && !c.skipped[i]}
	}
}

// AssumeAllImported is AssumeImported for every item of the archive, and for the users and keys here that an import
// may have created. ended is a time after the first import, and before a client was served.
func (c *CatchUp) AssumeAllImported(ended time.Time, unchanged bool) {
	for _, s := range c.source.steps {
		if s.Result != admin.ImportSkipped {
			c.AssumeImported(s.Kind, s.Name, unchanged)
		}
	}
	if unchanged {
		return
	}
	imported := func(created time.Time) bool { return created.Before(ended) || created.Equal(c.source.exported) }
	for _, u := range c.here.users {
		if u.Restricted && imported(u.Created) {
			c.AssumeImported(kindUser, u.Name, false)
		}
	}
	for _, k := range c.here.keys {
		if !k.Configured() && imported(k.Created) {
			c.AssumeImported(kindKey, k.ID, false)
		}
	}
}

// AssumeRestored states that the registry comes from a backup, which may lack any change that was taken over.
func (c *CatchUp) AssumeRestored() {
	c.record.Items = c.record.Items.Restored()
	for name, e := range c.record.Items {
		if c.digest(c.here, parseItem(name)) == "" {
			e.Unknown = true
			c.record.Items[name] = e
		}
	}
}

// StartOverIfEmpty forgets all earlier imports if the cluster has no user, key or policy.
func (c *CatchUp) StartOverIfEmpty() {
	stored := slices.DeleteFunc(keysOf(c.here.policies), iam.IsBuiltIn)
	users := slices.DeleteFunc(keysOf(c.here.users), func(id string) bool { return id == iam.Root })
	if len(stored)+len(users)+len(c.here.keys) == 0 {
		clear(c.record.Items)
	}
}

// Recognize05 finds the policies and scopes that are still as release 0.5 translated them, so that Plan replaces them.
func (c *CatchUp) Recognize05() {
	old := newImporter(c.source.archive, c.service, c.source.root)
	old.translator = translator{}.of05()
	old.plan()
	for name := range c.record.Items {
		i := parseItem(name)
		if here := c.digest(c.here, i); here != "" && here == c.digest(old.cluster, i) && here != c.digest(c.there, i) {
			c.record.Items[name] = threeway.Entry{Digest: here}
		}
	}
}
