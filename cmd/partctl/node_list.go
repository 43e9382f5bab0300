package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newNodeList(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the nodes and their drives",
		Long: `List the nodes with their roles and addresses, then their drives. For a node that
is down, PEER and DIRECTORY show the last known values, and LAST SEEN shows when
it was last online. Notes below the nodes name each one that is in maintenance, or
that its peers have found much slower than the others in the last 5 minutes.

S3 is "-" if the node is down, or has its S3 API off.`,
		Example: `  partctl node list
  partctl node list --all`,
		Args: exactly(),
	}
	all := cmd.Flags().Bool("all", false, "include nodes and drives that were replaced")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.nodeList(ctx, nodesOf(c, *all)) })
	return e.watched(cmd)
}

func (e *env) nodeList(ctx context.Context, nodes func(context.Context) (admin.NodeList, error)) error {
	l, err := nodes(ctx)
	if err != nil {
		return err
	}
	return e.print(l, func(w io.Writer) {
		printNodes(w, l.Nodes)
		all := slices.Concat(l.Nodes, l.Former)
		for _, n := range all {
			if n.IsFormer() {
				printFormer(w, n.Ref())
			}
		}
		printMaintenance(w, all)
		printSlowLinks(w, l.Nodes)
		io.WriteString(w, "\n")
		printDrives(w, all)
	})
}

func printNodes(w io.Writer, nodes []admin.Node) {
	t := newTable(w, "NAME", optional("ID"), optional("ZONE"), "ALIVE", "ROLE", optional("APPLIED"), "S3", optional("QINGSTOR"), "PEER", optional("GOSSIP"), optional("ADMIN"), "VERSION", "LAST SEEN")
	for _, n := range nodes {
		applied := ""
		if n.AppliedIndex != nil {
			applied = strconv.FormatUint(*n.AppliedIndex, 10)
		}
		a, seen := n.Addresses, ""
		if n.Alive {
			seen = "now"
		} else if !n.LastSeen.IsZero() {
			seen = timestamp(n.LastSeen)
		}
		t.AppendRow(row(n.Name, n.ID, n.Zone, yesNo(n.Alive), n.Role, or(applied),
			or(a.S3), or(a.Client), or(cmp.Or(a.Peer, n.LastAddress)), or(a.Gossip), or(a.Admin), or(n.Version), or(seen)))
	}
	t.Render()
}

func printFormer(w io.Writer, n admin.NodeRef) {
	fmt.Fprintf(w, "\nFormer identity of %s: %s.\n", terminal.Word(n.Name), n.ID)
}

func printMaintenance(w io.Writer, nodes []admin.Node) {
	for _, n := range nodes {
		if !n.MaintenanceUntil.IsZero() {
			fmt.Fprintf(w, "\nMaintenance: %s, until %s.\n", terminal.Word(n.Name), timestamp(n.MaintenanceUntil))
		}
	}
}

func printSlowLinks(w io.Writer, nodes []admin.Node) {
	observers := map[layout.NodeID][]string{}
	for _, n := range nodes {
		for _, slow := range n.SlowPeers {
			observers[slow.ID] = append(observers[slow.ID], n.Name)
		}
	}
	for _, n := range nodes {
		if by := observers[n.ID]; n.Alive && len(by) > 0 {
			fmt.Fprintf(w, "\nSlow link: %s is much slower than other nodes, as measured by %s. Check its network link, its load and its drives.\n", n.Name, strings.Join(by, ", "))
		}
	}
}

func printDrives(w io.Writer, nodes []admin.Node) {
	t := newTable(w, optional("DRIVE"), "NODE", "STATUS", "FREE", optional("CAPACITY"), "DIRECTORY", "FAULT")
	for _, n := range nodes {
		for _, s := range n.Stores {
			t.AppendRow(row(s.ID, n.Name, stateOf(s), size(s.FreeBytes), size(s.CapacityBytes), or(s.Dir), or(s.Fault)))
		}
		for _, d := range n.Refused {
			t.AppendRow(row("none", n.Name, admin.StoreDown, "", "", d.Dir, d.Fault))
		}
	}
	t.Render()
}
