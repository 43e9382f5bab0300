package manage

import (
	"context"
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// Domains implements admin.Service.
func (o *Operator) Domains(ctx context.Context) (list []admin.Domain, err error) {
	domains, err := o.Registry.Domains(ctx, "")
	for _, d := range domains {
		list = append(list, admin.Domain{Name: d.Name, Bucket: d.Bucket, Type: d.Type, Created: d.Created})
	}
	return list, err
}

// UnbindDomain implements admin.Service.
func (o *Operator) UnbindDomain(ctx context.Context, name string) error {
	domains, err := o.Domains(ctx)
	if err != nil {
		return err
	}
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	for _, d := range domains {
		if d.Name == name {
			o.Logger.InfoContext(ctx, "unbinding a domain at an operator's request", "domain", d.Name, "bucket", d.Bucket)
			return o.Registry.UnbindDomain(ctx, d.Bucket, d.Name)
		}
	}
	return fmt.Errorf("%w: no bucket has the domain %s", admin.ErrNotFound, name)
}
