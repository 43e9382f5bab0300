package topology

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// DesiredRole is the desired role of a member: whether an operator wants it to be a Raft voter. Desired roles are stored
// in the registry, and the leader changes Raft's configuration to match them. See "Desired roles" in
// metadata/DESIGN.md.
type DesiredRole = safety.Role

// These are the desired roles.
const (
	DesiredNone   = safety.RoleNone
	DesiredVote   = safety.RoleVote
	DesiredNoVote = safety.RoleNoVote
	DesiredGone   = safety.RoleGone
)

// MemberRole is the desired role of one member.
type MemberRole struct {
	Node        layout.NodeID
	DesiredRole DesiredRole
}

func (w *MemberRole) Code(c *codec.Coder) {
	c.Fixed(w.Node[:])
	CodeRole(&w.DesiredRole)(c)
}

func CodeRole(role *DesiredRole) func(*codec.Coder) {
	return func(c *codec.Coder) { codec.Uint(c, role, DesiredGone) }
}

// DesiredRoles holds the desired roles of all members. Version is the membership version, which increases with
// every change of the desired roles or of Raft's configuration.
type DesiredRoles struct {
	Version uint64
	Of      map[layout.NodeID]DesiredRole
}

func MembershipVersionKey() []byte           { return []byte{txn.RowDesiredRole} }
func desiredRoleKey(id layout.NodeID) []byte { return txn.RowKey(txn.RowDesiredRole, id[:]) }

// ReadDesiredRoles reads all desired roles and the membership version.
func ReadDesiredRoles(rows pebble.Reader) (w DesiredRoles, err error) {
	w.Of = map[layout.NodeID]DesiredRole{}
	err = txn.Scan(rows, []byte{txn.RowDesiredRole}, func(k, v []byte) error {
		if len(k) == 1 {
			return codec.Decode(v, func(c *codec.Coder) { c.Uint(&w.Version) })
		}
		var node layout.NodeID
		if len(k) != 1+len(node) {
			return codec.ErrMalformed
		}
		copy(node[:], k[1:])
		var role DesiredRole
		err := codec.Decode(v, CodeRole(&role))
		w.Of[node] = role
		return err
	})
	return w, err
}

// SetDesiredRoles is the command that sets the desired roles of members.
type SetDesiredRoles struct {
	Request      layout.RequestID
	Version      uint64
	DesiredRoles []MemberRole
}

func (*SetDesiredRoles) CommandKind() txn.Kind { return txn.KindSetDesiredRoles }
func (x *SetDesiredRoles) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Uint(&x.Version)
	codec.List(c, &x.DesiredRoles, txn.MaxDesiredRoles, (*MemberRole).Code)
}

// Apply stores the desired roles. It rejects the command with ErrMembersChanged if x.Version is not the current
// membership version.
func (x *SetDesiredRoles) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		var version uint64
		if _, err := m.Get(MembershipVersionKey(), func(c *codec.Coder) { c.Uint(&version) }); err != nil {
			return txn.Result{}, err
		}
		if version != x.Version {
			return txn.Refuse(txn.ErrMembersChanged), nil
		}
		for _, w := range x.DesiredRoles {
			err := m.Delete(desiredRoleKey(w.Node))
			if w.DesiredRole != DesiredNone {
				err = m.Put(desiredRoleKey(w.Node), CodeRole(&w.DesiredRole))
			}
			if err != nil {
				return txn.Result{}, err
			}
		}
		return txn.Result{}, m.nextMembersVersion()
	})
}

// SetServers stores Raft's encoded configuration and increments the membership version.
func (m *Machine) SetServers(configuration []byte) error {
	if err := m.Set(serversKey(), configuration); err != nil {
		return err
	}
	return m.nextMembersVersion()
}

func serversKey() []byte { return []byte{txn.RowServers} }

// ServersRow returns the encoded Raft configuration that was last applied, or nil if there is none.
func ServersRow(rows pebble.Reader) ([]byte, error) {
	value, closer, err := rows.Get(serversKey())
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("row %q: %w", serversKey(), err)
	}
	defer closer.Close()
	return bytes.Clone(value), nil
}

// Decided reports whether a command with this request ID has been applied and its result is still stored.
func Decided(rows pebble.Reader, id layout.RequestID) (bool, error) {
	return txn.GetRow(rows, txn.RequestKey(id), nil)
}

func (m *Machine) nextMembersVersion() error {
	var version uint64
	code := func(c *codec.Coder) { c.Uint(&version) }
	if _, err := m.Get(MembershipVersionKey(), code); err != nil {
		return err
	}
	version++
	m.MembersChanged = true
	return m.Put(MembershipVersionKey(), code)
}
