package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/lost"
)

const (
	lostFile    = "lost.json"     // in the data directory
	lostTimeout = 5 * time.Second // for asking a node for its lost parts
)

func (n *Node) openLostParts() *lost.Parts {
	file := filepath.Join(n.cfg.DataDir, lostFile)
	return lost.New(lost.Config{
		Registry: n.registry, Engine: n.engine, Holders: &n.holders, Interval: n.cfg.HealInterval, Heal: n.met.Add, Logger: n.log,
		Save: func(parts []lost.Part) error { return saveLostParts(file, parts) },
	}, loadState[[]lost.Part](n, file))
}

// saveLostParts differs from saveState in that it survives a power loss.
func saveLostParts(file string, parts []lost.Part) error {
	f, err := os.OpenFile(file+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(parts), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), file); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(file))
}

func (n *Node) handleLost(context.Context, layout.NodeID, struct{}) ([]layout.UploadID, error) {
	if !n.isOpen() {
		return nil, errStarting
	}
	return n.lostParts.Uploads(), nil
}

// LostEndpoint lists the objects of the lost parts that any node has recorded.
func (o operator) LostEndpoint() admin.Binding { return admin.ListLost.Handle(o.listLost) }

func (o operator) listLost(ctx context.Context, q admin.LostQuery) (admin.LostList, error) {
	var uploads []layout.UploadID
	var incomplete admin.Lapses
	nodes := slices.DeleteFunc(o.nodes(ctx), admin.Node.Retired)
	for i, r := range fanout.Map(nodes, func(node admin.Node) lostReport { return o.lostOn(ctx, node.ID) }) {
		if uploads = append(uploads, r.uploads...); r.gap != "" {
			incomplete = append(incomplete, admin.Lapse{NodeRef: nodes[i].Ref(), Detail: r.gap})
		}
	}
	list, err := lost.List(ctx, o.registry, uploads, q.After, q.Limit)
	list.Incomplete = incomplete
	return list, err
}

// lostReport is what one node has recorded.
type lostReport struct {
	uploads []layout.UploadID
	gap     string // why there may be more
}

func (n *Node) lostOn(ctx context.Context, id layout.NodeID) (r lostReport) {
	ctx, cancel := context.WithTimeout(ctx, lostTimeout)
	defer cancel()
	var err error
	if id == n.id {
		r.uploads, err = n.handleLost(ctx, id, struct{}{})
	} else {
		r.uploads, err = ask[[]layout.UploadID](ctx, n, id, serviceLost, struct{}{})
	}
	if err != nil {
		r.gap = "the node is offline, is starting, or runs an older release"
	} else if len(r.uploads) >= lost.MaxParts {
		r.gap = fmt.Sprintf("the node records only %d parts; restore or delete these objects, then run partctl scrub run", lost.MaxParts)
	}
	return r
}
