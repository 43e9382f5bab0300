package catalog

import (
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// TakeDigest marks a point of the log. It changes nothing.
type TakeDigest struct{}

func (*TakeDigest) CommandKind() txn.Kind { return txn.KindTakeDigest }
func (*TakeDigest) Code(*codec.Coder)     {}

func (*TakeDigest) Apply(m *Machine) (txn.Result, error) {
	m.digestDue = true
	return txn.Result{}, nil
}

// DigestDue reports, once, that an applied entry has asked for a digest of the rows.
func (m *Machine) DigestDue() (due bool) {
	due, m.digestDue = m.digestDue, false
	return due
}
