package topology

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of the stored format.
const (
	maxSettings     = 256
	maxSettingValue = 64 << 10 // bytes
)

// ClusterSettings holds the values of the settings that apply to all nodes. The state machine stores them as text, and
// never acts on them (safety rule 5).
type ClusterSettings struct {
	Revision uint64            // the number of changes so far
	Values   map[string]string // by key
	Unset    []string          // the keys whose values an operator has removed
}

func (s *ClusterSettings) Code(c *codec.Coder) {
	codeKey := func(key *string, c *codec.Coder) { c.String(key, txn.MaxNameSize) }
	c.Uint(&s.Revision)
	if c.Decoding {
		s.Values = map[string]string{}
	}
	keys := slices.Sorted(maps.Keys(s.Values))
	codec.List(c, &keys, maxSettings, codeKey)
	for i, key := range keys {
		if i > 0 && key <= keys[i-1] {
			c.Fail("the settings are not sorted")
		}
		value := s.Values[key]
		c.String(&value, maxSettingValue)
		if c.Decoding {
			s.Values[key] = value
		}
	}
	codec.List(c, &s.Unset, maxSettings, codeKey)
}

func clusterSettingsKey() []byte { return []byte{txn.RowClusterSettings} }

// ReplaceClusterSettings is the command that stores the next revision of the settings, together with its events.
type ReplaceClusterSettings struct {
	Request  layout.RequestID
	Settings ClusterSettings
	Node     layout.NodeID // the proposer
	At       time.Time     // its wall clock
	Reasons  []string      // one for each event
}

func (*ReplaceClusterSettings) CommandKind() txn.Kind { return txn.KindReplaceClusterSettings }
func (x *ReplaceClusterSettings) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Settings.Code(c)
	c.Fixed(x.Node[:])
	c.Time(&x.At)
	codec.List(c, &x.Reasons, maxSettings, func(reason *string, c *codec.Coder) { c.String(reason, MaxEventReason) })
}

func (x *ReplaceClusterSettings) Apply(m *Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		var current ClusterSettings
		if _, err := m.Get(clusterSettingsKey(), current.Code); err != nil {
			return txn.Result{}, err
		}
		if x.Settings.Revision != current.Revision+1 {
			return txn.Refuse(txn.ErrPrecondition), nil
		}
		for _, reason := range x.Reasons {
			if err := m.Note(Event{Kind: EventSettings, Node: x.Node, Reason: reason, At: x.At}); err != nil {
				return txn.Result{}, err
			}
		}
		m.Meta.TopologyVersion++ // nodes watch this counter, so they need not poll the row
		return txn.Result{}, m.Put(clusterSettingsKey(), x.Settings.Code)
	})
}

// ReplaceClusterSettings stores s, and an event of the given node for each reason. It returns ErrPrecondition unless
// s.Revision follows the stored revision. It counts as a change of the topology, and needs cluster version 11.
func (r *Catalog) ReplaceClusterSettings(ctx context.Context, s ClusterSettings, node layout.NodeID, reasons []string) error {
	cmd := &ReplaceClusterSettings{Request: layout.NewRequestID(), Settings: s, Node: node, At: time.Now()}
	for _, reason := range reasons {
		cmd.Reasons = append(cmd.Reasons, txn.TruncateText(reason, MaxEventReason))
	}
	return r.db.Do(ctx, cmd)
}

// ClusterSettings returns the settings. The read is linearizable.
func (r *Catalog) ClusterSettings(ctx context.Context) (ClusterSettings, error) {
	if err := r.db.Replica.Sync(ctx); err != nil {
		return ClusterSettings{}, err
	}
	return r.LocalClusterSettings()
}

// LocalClusterSettings returns the settings in this node's copy of the registry, which may lag.
func (r *Catalog) LocalClusterSettings() (s ClusterSettings, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, clusterSettingsKey(), s.Code)
		return err
	})
	return s, err
}
