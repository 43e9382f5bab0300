package objects

import (
	"context"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Domain is a host name under which clients reach a bucket.
type Domain struct {
	Name    string // lower case, without a port or a trailing dot
	Bucket  string
	Type    string
	Created time.Time
}

// MaxDomains limits the number of domains of one bucket.
const MaxDomains = 100

func (d *Domain) Code(c *codec.Coder) {
	c.String(&d.Name, txn.MaxNameSize)
	c.String(&d.Bucket, txn.MaxNameSize)
	c.String(&d.Type, txn.MaxNameSize)
	c.Time(&d.Created)
}

func DomainKey(name string) []byte { return txn.RowKey(txn.RowDomain, []byte(name)) }

// BindDomain is the command that binds a domain to a bucket. If the domain is already bound to that bucket, the
// command updates the binding.
type BindDomain struct {
	Request layout.RequestID
	Domain  Domain
}

func (*BindDomain) CommandKind() txn.Kind { return txn.KindBindDomain }
func (x *BindDomain) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Domain.Code(c)
}

func (x *BindDomain) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if x.Domain.Name == "" || strings.IndexByte(x.Domain.Name, 0) >= 0 {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if found, err := m.Has(txn.BucketKey(x.Domain.Bucket)); err != nil || !found {
			return txn.Refuse(txn.ErrBucketNotFound), err
		}
		var d Domain
		if found, err := m.Get(DomainKey(x.Domain.Name), d.Code); err != nil || found && d.Bucket != x.Domain.Bucket {
			return txn.Refuse(txn.ErrDomainTaken), err
		}
		bound, err := domainsOf(m.Batch, x.Domain.Bucket)
		if err != nil || len(bound) >= MaxDomains && d.Name == "" {
			return txn.Refuse(txn.ErrTooManyDomains), err
		}
		return txn.Result{}, m.Put(DomainKey(x.Domain.Name), x.Domain.Code)
	})
}

// UnbindDomain is the command that removes a domain from a bucket. It succeeds without a change if the domain is
// not bound to that bucket.
type UnbindDomain struct {
	Request layout.RequestID
	Bucket  string
	Name    string
}

func (*UnbindDomain) CommandKind() txn.Kind { return txn.KindUnbindDomain }
func (x *UnbindDomain) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.String(&x.Name, txn.MaxNameSize)
}

func (x *UnbindDomain) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		if found, err := m.Has(txn.BucketKey(x.Bucket)); err != nil || !found {
			return txn.Refuse(txn.ErrBucketNotFound), err
		}
		var d Domain
		if found, err := m.Get(DomainKey(x.Name), d.Code); err != nil || !found || d.Bucket != x.Bucket {
			return txn.Result{}, err
		}
		return txn.Result{}, m.Delete(DomainKey(x.Name))
	})
}

// domainsOf returns the domains of a bucket, or of all buckets if bucket is "".
func domainsOf(rows pebble.Reader, bucket string) (domains []Domain, err error) {
	err = txn.Each(rows, txn.RowDomain, (*Domain).Code, func(d Domain) {
		if bucket == "" || d.Bucket == bucket {
			domains = append(domains, d)
		}
	})
	return domains, err
}

// BindDomain binds a domain to a bucket. It returns ErrDomainTaken if the domain is bound to another bucket.
func (r *Catalog) BindDomain(ctx context.Context, d Domain) error {
	return r.db.Do(ctx, &BindDomain{Request: layout.NewRequestID(), Domain: d})
}

// UnbindDomain removes a domain from a bucket. It also succeeds if the domain is not bound to that bucket.
func (r *Catalog) UnbindDomain(ctx context.Context, bucket, name string) error {
	return r.db.Do(ctx, &UnbindDomain{Request: layout.NewRequestID(), Bucket: bucket, Name: name})
}

// Domains returns the domains of a bucket, or of all buckets if bucket is "", sorted by name.
func (r *Catalog) Domains(ctx context.Context, bucket string) (domains []Domain, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		if bucket != "" {
			if err := txn.Find(rows, txn.BucketKey(bucket), nil, txn.ErrBucketNotFound); err != nil {
				return err
			}
		}
		domains, err = domainsOf(rows, bucket)
		return err
	})
	return domains, err
}

// RecentDomain returns the binding of a domain, or the zero value if there is none. The result may be out of date
// by up to one second (metadata.PermissionsAge).
func (r *Catalog) RecentDomain(ctx context.Context, name string) (d Domain, err error) {
	if r.db.Replica.Recent() {
		err = r.db.Replica.InService()
	} else {
		err = r.db.Replica.Sync(ctx)
	}
	if err == nil {
		_, err = txn.LocalRow(r.db.Replica, DomainKey(name), d.Code)
	}
	return d, err
}
