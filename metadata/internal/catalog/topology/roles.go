package topology

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Wish is what operators want of a member. It is recorded in the registry, and
// whoever leads moves Raft's configuration towards it (metadata/voters_reconcile.go).
type Wish uint8

// The values of Wish. They are part of the state format and must not change.
const (
	WishNone   Wish = 0 // it votes if a voter is needed
	WishVote   Wish = 1 // it votes before those without a wish do
	WishNoVote Wish = 2 // it keeps a copy and does not vote
	WishGone   Wish = 3 // it is no member, and does not become one again
)

func (w Wish) String() string {
	return [...]string{"none", "vote", "no-vote", "gone"}[min(w, WishGone)]
}

// MemberWish is one member's row of wishes.
type MemberWish struct {
	Node layout.NodeID
	Wish Wish
}

func (w *MemberWish) Code(c *codec.Coder) {
	c.Fixed(w.Node[:])
	w.Wish.Code(c)
}

func (w *Wish) Code(c *codec.Coder) {
	codec.Uint(c, w, WishGone)
}

// WishList is all rows of wishes together.
type WishList struct {
	Version uint64
	Of      map[layout.NodeID]Wish
}

func WishesKey() []byte               { return []byte{txn.RowWish} }
func wishKey(id layout.NodeID) []byte { return txn.RowKey(txn.RowWish, id[:]) }

// ReadWishes reads all wishes.
func ReadWishes(rows pebble.Reader) (w WishList, err error) {
	w.Of = map[layout.NodeID]Wish{}
	err = txn.Scan(rows, []byte{txn.RowWish}, func(k, v []byte) error {
		if len(k) == 1 {
			return codec.Decode(v, func(c *codec.Coder) { c.Uint(&w.Version) })
		}
		var node layout.NodeID
		if len(k) != 1+len(node) {
			return codec.ErrMalformed
		}
		copy(node[:], k[1:])
		var wish Wish
		err := codec.Decode(v, wish.Code)
		w.Of[node] = wish
		return err
	})
	return w, err
}

// SetWishes records what operators want of members, if Version is current.
type SetWishes struct {
	Request layout.RequestID
	Version uint64
	Wishes  []MemberWish
}

func (*SetWishes) CommandKind() txn.Kind { return txn.KindSetWishes }
func (x *SetWishes) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Uint(&x.Version)
	codec.List(c, &x.Wishes, txn.MaxWishes, (*MemberWish).Code)
}

// Apply records the wishes of an operator, if nobody was faster.
func (x *SetWishes) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		var version uint64
		if _, err := m.Get(WishesKey(), func(c *codec.Coder) { c.Uint(&version) }); err != nil {
			return txn.Result{}, err
		}
		if version != x.Version {
			return txn.Refuse(txn.ErrMembersChanged), nil
		}
		for _, w := range x.Wishes {
			err := m.Delete(wishKey(w.Node))
			if w.Wish != WishNone {
				err = m.Put(wishKey(w.Node), w.Wish.Code)
			}
			if err != nil {
				return txn.Result{}, err
			}
		}
		return txn.Result{}, m.nextMembersVersion()
	})
}

// SetServers records Raft's configuration.
func (m *Machine) SetServers(configuration []byte) error {
	if err := m.Set(serversKey(), configuration); err != nil {
		return err
	}
	return m.nextMembersVersion()
}

func serversKey() []byte { return []byte{txn.RowServers} }

// ServersRow returns Raft's encoded configuration as last applied, or nil.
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

// Decided reports whether the rows have the result of a request.
func Decided(rows pebble.Reader, id layout.RequestID) (bool, error) {
	return txn.GetRow(rows, txn.RequestKey(id), nil)
}

func (m *Machine) nextMembersVersion() error {
	var version uint64
	code := func(c *codec.Coder) { c.Uint(&version) }
	if _, err := m.Get(WishesKey(), code); err != nil {
		return err
	}
	version++
	m.MembersChanged = true
	return m.Put(WishesKey(), code)
}
