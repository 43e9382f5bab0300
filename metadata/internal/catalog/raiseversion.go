package catalog

import (
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// RaiseVersion is the command that raises the cluster version, which determines the data formats that nodes may
// write. The field To is the new version. The leader proposes the command after every member has recorded the new
// version as its minimum version, and so has promised never to run a release that does not support it. The command
// is refused if the membership has changed since then, because a new member may not support that version.
type RaiseVersion struct {
	To      txn.Version
	Members uint64 // the membership version, a counter of membership changes, at the time the leader asked the members
}

func (*RaiseVersion) CommandKind() txn.Kind { return txn.KindRaiseVersion }
func (x *RaiseVersion) Code(c *codec.Coder) {
	c.Byte((*uint8)(&x.To))
	c.Uint(&x.Members)
}

func (x *RaiseVersion) Apply(m *Machine) (txn.Result, error) {
	var members uint64
	if _, err := m.Get(topology.MembershipVersionKey(), func(c *codec.Coder) { c.Uint(&members) }); err != nil {
		return txn.Result{}, err
	}
	if members != x.Members {
		return txn.Refuse(txn.ErrMembersChanged), nil
	}
	if x.To > txn.Known {
		return txn.Result{}, fmt.Errorf("%w: the cluster is moving to version %d, but this release supports only up to %d", txn.ErrNewer, x.To, txn.Known)
	}
	return txn.Result{}, m.raiseVersion(x.To)
}

// raiseVersion raises the cluster version, unless it is that high already.
func (m *Machine) raiseVersion(to txn.Version) error {
	before := m.Meta.Version()
	m.Meta.Format = max(m.Meta.Format, txn.FormatOf(to))
	if before < txn.Version12 && to >= txn.Version12 {
		if err := m.MarkOldGrants(); err != nil {
			return err
		}
		if err := errors.Join(m.RemoveEventSecrets(), m.ConvertMarks()); err != nil {
			return err
		}
	}
	if before < txn.Version7 && to >= txn.Version7 {
		// start to build the secondary index, which version 7 adds; in a new or small cluster, this one call
		// completes it
		return maintenance.StepIndex(m.Machine)
	}
	return nil
}
