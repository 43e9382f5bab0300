package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// This file collects the identity, settings and secrets of all members for a backup.

const (
	describeTimeout = 4 * time.Second
	// maxPeerFileBytes limits the files of another node's settings. They are encoded in base64 twice, and must then
	// fit in peer.MaxCallSize.
	maxPeerFileBytes = 4 << 20
)

// descriptionKey encrypts a node's description, which has its secrets, because nodes may talk without TLS.
func (o *Operator) descriptionKey() (sealing.Ring, error) {
	return sealing.DeriveRing(calls.Describe + " " + o.cfg.Settings.Secrets.ClusterSecret)
}

// HandleDescribe serves calls.Describe. It returns this node's admin.BackupNode, encrypted.
func (o *Operator) HandleDescribe(context.Context, layout.NodeID, struct{}) ([]byte, error) {
	node, err := o.describeForBackup()
	if err != nil {
		return nil, err
	}
	dropLargeFiles(&node)
	text, err := json.Marshal(node)
	if err != nil {
		return nil, err
	}
	key, err := o.descriptionKey()
	if err != nil {
		return nil, err
	}
	return key.Seal(o.cfg.Self.String(), string(text))
}

func dropLargeFiles(node *admin.BackupNode) {
	var kept []admin.BackupFile
	left := maxPeerFileBytes
	for _, f := range node.Files {
		if len(f.Data) > left {
			why := fmt.Sprintf("%s exceeds the limit of %d MiB for all files of another node", f.Path, maxPeerFileBytes>>20)
			node.Unreadable = append(node.Unreadable, why)
			continue
		}
		kept = append(kept, f)
		left -= len(f.Data)
	}
	node.Files = kept
}

func (o *Operator) describePeer(ctx context.Context, id layout.NodeID) (node admin.BackupNode, _ error) {
	describe := calls.Question[struct{}, []byte]{Service: calls.Describe, Local: o.HandleDescribe, Timeout: describeTimeout}
	encrypted, err := describe.AskOne(ctx, o.cfg.Calls, id, struct{}{})
	if err != nil {
		return node, err
	}
	key, err := o.descriptionKey()
	if err != nil {
		return node, err
	}
	text, err := key.Open(id.String(), encrypted)
	if err == nil {
		err = json.Unmarshal([]byte(text), &node)
	}
	return node, err
}

// describeOthers sets the fields Others, Offline and Warnings.
func (o *Operator) describeOthers(ctx context.Context, b *admin.BackupStart) {
	refs := slices.DeleteFunc(o.open.View.Nodes(), func(n admin.NodeRef) bool { return n.ID == o.cfg.Self })
	nodes, errs := make([]admin.BackupNode, len(refs)), make([]error, len(refs))
	fanout.Each(refs, func(i int, ref admin.NodeRef) { nodes[i], errs[i] = o.describePeer(ctx, ref.ID) })
	for i, ref := range refs {
		if errs[i] != nil {
			b.Offline = append(b.Offline, ref)
			b.Warnings = append(b.Warnings, fmt.Sprintf("the backup lacks the current settings of node %s: %v", ref.Name, errs[i]))
			continue
		}
		b.Others = append(b.Others, admin.BackupPeer{NodeRef: ref, Node: nodes[i]})
	}
}

// describeMembers describes this node and the others.
func (o *Operator) describeMembers(ctx context.Context, b *admin.BackupStart) (err error) {
	if b.Node, err = o.describeForBackup(); err != nil {
		return err
	}
	o.describeOthers(ctx, b)
	id := o.cfg.Dir.Identity()
	id.Predecessors = longestPredecessors(id, b.Others)
	var errs [2]error
	b.Node.Identity, errs[0] = json.Marshal(id)
	b.Node.AllSecrets, errs[1] = withKeysOf(b.Node.AllSecrets, b.Others)
	return errors.Join(errs[:]...)
}

// withKeysOf adds the key-encryption keys of other nodes to secrets. Nodes have different ones during a rotation.
func withKeysOf(secrets json.RawMessage, others []admin.BackupPeer) (json.RawMessage, error) {
	var all datadir.Secrets
	if err := json.Unmarshal(secrets, &all); err != nil {
		return nil, err
	}
	keys := sealing.SplitKeys(all.SealingKeys)
	for _, other := range others {
		var theirs datadir.Secrets
		if err := json.Unmarshal(other.Node.AllSecrets, &theirs); err != nil {
			return nil, fmt.Errorf("the secrets of node %s: %w", other.Name, err)
		}
		for _, key := range sealing.SplitKeys(theirs.SealingKeys) {
			if !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
	}
	all.SealingKeys = strings.Join(keys, ",")
	return json.Marshal(all)
}

// longestPredecessors returns the clusters that this one was restored from. A node that joined later may not know them.
func longestPredecessors(own datadir.Identity, others []admin.BackupPeer) []layout.ClusterID {
	longest := own.Predecessors
	for _, other := range others {
		var id datadir.Identity
		if json.Unmarshal(other.Node.Identity, &id) == nil && len(id.Predecessors) > len(longest) {
			longest = id.Predecessors
		}
	}
	return longest
}
