package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/admin"
)

// fakeDomains is a service with one domain.
type fakeDomains struct {
	testadmin.Cluster
	unbound string
}

func (f *fakeDomains) Domains(context.Context) ([]admin.Domain, error) {
	return []admin.Domain{{Name: "img.example.com", Bucket: "pictures", Type: "normal", Created: time.Unix(1700000000, 0).UTC()}}, nil
}

func (f *fakeDomains) UnbindDomain(_ context.Context, name string) error {
	if name != "img.example.com" {
		return admin.ErrNotFound
	}
	f.unbound = name
	return nil
}

func TestDomains(t *testing.T) {
	f := &fakeDomains{}
	for _, step := range []struct {
		args  string
		want  int
		shows string
	}{
		{"domain list", 0, "img.example.com  pictures  normal"},
		{"domain list -o json", 0, `"bucket": "pictures"`},
		{"domain unbind other.example.com", 1, "not found"},
		{"domain unbind", 2, "NAME"},
		{"domain unbind img.example.com -o json", 0, `"done": true`},
	} {
		got, stdout, stderr := partctl(t, f, strings.Fields(step.args)...)
		if got != step.want || !strings.Contains(stdout+stderr, step.shows) {
			t.Errorf("partctl %s = %d, want %d and %q:\n%s%s", step.args, got, step.want, step.shows, stdout, stderr)
		}
	}
	if f.unbound != "img.example.com" {
		t.Errorf("%q was unbound", f.unbound)
	}
}
