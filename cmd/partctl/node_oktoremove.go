package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newNodeOKToRemove(e *env) *cobra.Command {
	return e.ifFormed(&cobra.Command{
		Use:   "ok-to-remove NODE...",
		Short: "Check whether the machines of nodes can be deleted",
		Long: `Check that the given nodes (names or IDs) are drained and decommissioned, so that
you can delete their machines or pods. Otherwise the exit status is 4. The command
changes nothing.

A name that the cluster does not know passes, because a pod may never have joined.`,
		Example: "  partctl node ok-to-remove partstore-5 partstore-6",
		Args:    atLeast(1, "NODE..."),
		RunE:    e.runs(e.okToRemove),
	})
}

// removalVerdict is the result of "node ok-to-remove".
type removalVerdict struct {
	Problems []string `json:"problems"`
	Unknown  []string `json:"unknown"` // names that no node has
}

func (e *env) okToRemove(ctx context.Context, c *admin.Client, names []string) error {
	members, err := c.Members(ctx) // first: it needs a quorum, and brings the node's registry up to date
	if err != nil {
		return err
	}
	list, err := c.AllNodes(ctx)
	if err != nil {
		return err
	}
	v := evaluateRemoval(members.Members, list.Nodes, names)
	err = e.print(v, func(w io.Writer) {
		for _, name := range v.Unknown {
			fmt.Fprintf(w, "The cluster has no node %s.\n", terminal.Word(name))
		}
		for _, p := range v.Problems {
			fmt.Fprintln(w, "Problem:", p)
		}
		if len(v.Problems) == 0 {
			fmt.Fprintln(w, "Safe to remove.")
		}
	})
	if err == nil && len(v.Problems) > 0 {
		return admin.ErrMargin
	}
	return err
}

// evaluateRemoval checks every node that has one of the names, because a new node can reuse a name.
func evaluateRemoval(members []admin.Member, nodes []admin.Node, names []string) removalVerdict {
	v := removalVerdict{Problems: []string{}, Unknown: []string{}}
	for _, name := range names {
		known := false
		for _, n := range nodes {
			if n.Name != name && n.ID.String() != name {
				continue
			}
			known = true
			word := terminal.Word(name)
			if len(nodesNamed(nodes, name)) > 1 {
				word = n.ID.String()
			}
			member := slices.ContainsFunc(members, func(m admin.Member) bool { return m.ID == n.ID })
			verdict := safety.Judge(safety.Cluster{}, safety.Disposal{Name: word, Slots: n.Needed(), Member: member})
			v.Problems = append(v.Problems, verdict.Reasons...)
		}
		if !known {
			v.Unknown = append(v.Unknown, name)
		}
	}
	return v
}
