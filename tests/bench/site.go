package main

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/cmd/partload/load/lan"
)

// site is where the nodes of one store run.
type site struct {
	dir         string
	hosts       int
	network     *lan.Network // nil on loopback
	certificate certificate  // zero if clients use plain HTTP
}

// newSite creates a directory under -dir, and hosts if this program has its own network.
func newSite(o options, hosts int, https bool) (*site, error) {
	parent, err := filepath.Abs(o.dir)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return nil, err
	}
	s := &site{hosts: hosts}
	if s.dir, err = os.MkdirTemp(parent, "cluster-"); err != nil {
		return nil, err
	}
	if o.loopback == nil {
		s.network, err = newNetwork(hosts)
	}
	if err == nil && https {
		s.certificate, err = writeCertificate(s.dir, s.network, hosts)
	}
	if err != nil {
		return nil, errors.Join(err, s.remove())
	}
	return s, nil
}

func (s *site) remove() error {
	if s.network != nil {
		s.network.Close()
	}
	return os.RemoveAll(s.dir)
}
