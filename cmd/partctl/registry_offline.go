package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/datadir"
)

// takeover is what the commands share that take a data directory over into a
// successor cluster: flags, confirmation, and what they print.
type takeover struct {
	env        *env
	dir        string
	secretFile string
	confirmed  string
	backupDir  string
	storeDirs  []string
	savedFiles string // where a drive has the peers of a lost data directory

	savedSecrets *datadir.Secrets // those that the drives have of a lost data directory, or nil
}

const (
	dataDirEnv    = "PARTSTORE_DATA_DIR"
	storeDirsEnv  = "PARTSTORE_STORE_DIRS"
	backupDirEnv  = "PARTSTORE_BACKUP_DIR"
	secretEnv     = "PARTSTORE_CLUSTER_SECRET"
	secretFileEnv = "PARTSTORE_CLUSTER_SECRET_FILE"

	secretFileHelp = "`path` of a file with the cluster secret (env: " + secretFileEnv + ", or the secret itself in " + secretEnv + ") (default: the secret in the data directory)"
)

func newTakeover(e *env, cmd *cobra.Command) *takeover {
	t := &takeover{env: e}
	cmd.Flags().StringVar(&t.dir, "data-dir", "", "data `directory` of the stopped node (env: "+dataDirEnv+")")
	return t
}

// asks adds the flags of a command that asks other nodes and wants to be
// confirmed.
func (t *takeover) asks(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.secretFile, "cluster-secret-file", "", secretFileHelp)
	cmd.Flags().StringVar(&t.confirmed, "confirm", "", "proceed; the value is the cluster `ID` that the command prints without this flag")
}

// open takes up the directory.
func (t *takeover) open() (*datadir.Directory, error) {
	if err := t.locate(); err != nil {
		return nil, err
	}
	return datadir.Open(t.dir, "")
}

func (t *takeover) locate() (err error) {
	if t.dir, err = datadir.Locate(cmp.Or(t.dir, t.env.getenv(dataDirEnv))); err != nil {
		return err
	}
	if t.dir == "" {
		return fmt.Errorf("%w: --data-dir is required", errUsage)
	}
	return nil
}

// secret is what nodes know each other by. The directory is open.
func (t *takeover) secret() (string, error) {
	path := cmp.Or(t.secretFile, t.env.getenv(secretFileEnv))
	if path != "" {
		return textfile.Read(path)
	}
	if s := t.env.getenv(secretEnv); s != "" {
		return s, nil
	}
	kept, err := datadir.LoadSecrets(t.dir)
	if t.savedSecrets != nil {
		kept = *t.savedSecrets
	}
	if peers, _ := datadir.LoadPeers(cmp.Or(t.savedFiles, t.dir)); err == nil && kept.ClusterSecret == "" && len(peers) == 0 {
		return rand.Text(), nil // there is no node to ask
	}
	if err == nil && kept.ClusterSecret == "" {
		err = fmt.Errorf("%w: the cluster secret is needed to contact the other nodes; add --cluster-secret-file", errUsage)
	}
	return kept.ClusterSecret, err
}

// confirm reports whether the operator has named the cluster that is to be
// succeeded.
func (t *takeover) confirm(cluster layout.ClusterID) (bool, error) {
	if t.confirmed != "" && t.confirmed != cluster.String() {
		return false, fmt.Errorf("%w: --confirm %q does not match the cluster ID, which is %s", errUsage, t.confirmed, cluster)
	}
	return t.confirmed != "", nil
}

// takeoverResult is what a takeover did, or would do.
type takeoverResult struct {
	Done        bool              `json:"done"`
	Directory   string            `json:"directory"`
	Node        layout.NodeID     `json:"node_id"`
	Name        string            `json:"name"`
	Predecessor layout.ClusterID  `json:"predecessor_id"`
	Successor   *layout.ClusterID `json:"successor_id"` // null: nothing was done
	NotAsked    []silentNode      `json:"not_asked"`
}

// silentNode is a node that could not be asked.
type silentNode struct {
	Node    layout.NodeID `json:"node_id"`
	Name    string        `json:"name"`
	Address string        `json:"address"`
	Why     string        `json:"why"`
}

func (t *takeover) result(d *datadir.Directory, predecessor layout.ClusterID, silent []datadir.Silence) takeoverResult {
	r := takeoverResult{Directory: t.dir, Node: d.Identity().Node, Name: d.Identity().Name, Predecessor: predecessor, NotAsked: []silentNode{}}
	for _, s := range silent {
		r.NotAsked = append(r.NotAsked, silentNode{s.Node, s.Name, s.Addr, s.Err.Error()})
	}
	return r
}

func (r *takeoverResult) did(s *datadir.RestoredCluster) {
	r.Done, r.Successor = true, &s.Cluster
}

// write shows it to people; more adds rows to the table.
func (r *takeoverResult) write(w io.Writer, more ...table.Row) {
	t := newTable(w)
	t.AppendRow(row("directory", r.Directory))
	t.AppendRow(row("node", fmt.Sprintf("%s (%s)", r.Name, r.Node)))
	t.AppendRow(row("cluster", r.Predecessor))
	t.AppendRows(more)
	if r.Done {
		t.AppendRow(row("restored cluster", *r.Successor))
	}
	t.Render()
	if !r.Done && len(r.NotAsked) > 0 {
		fmt.Fprintln(w, "\nThese nodes are unreachable. Make sure that they are stopped:")
		for _, s := range r.NotAsked {
			fmt.Fprintf(w, "  %s (%s): %s\n", or(s.Name), s.Node, s.Why)
		}
	}
}

// writeNext says how the other nodes follow.
func (r *takeoverResult) writeNext(w io.Writer) {
	fmt.Fprintf(w, `
Done. Before you start any node, run this on every other node of the cluster:
  partctl registry adopt --data-dir DIR %s %s
Then start the nodes.
`, r.Predecessor, *r.Successor)
}

func newRegistryAdopt(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "adopt OLD NEW",
		Short: "Move a node into a restored cluster (stop the node first)",
		Long: `Move a stopped node from cluster OLD to the restored cluster NEW. Run this on
every other node after "registry restore" or "registry recover", which print
both IDs.

The node keeps its identity, drives and chunks. Its old copy of the registry is
moved aside and never used again; the node resyncs from the others when it
starts. A data directory of any other cluster is refused. It is safe to run the
command again, also after an interruption.`,
		Example: "  partctl registry adopt --data-dir /var/lib/partstore/data OLD_CLUSTER_ID NEW_CLUSTER_ID",
		Args:    exactly("OLD", "NEW"),
	}
	t := newTakeover(e, cmd)
	cmd.RunE = e.offline(func(_ context.Context, args []string) error { return t.adopt(args) })
	return cmd
}

func (t *takeover) adopt(args []string) (err error) {
	var clusters [2]layout.ClusterID
	for i, text := range args {
		if clusters[i], err = layout.ParseClusterID(text); err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
	}
	from, to := clusters[0], clusters[1]
	d, err := t.open()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	done, err := d.FinishAdopt(from, to)
	if err == nil && done == nil {
		done, err = d.Adopt(from, to)
	}
	if err != nil {
		return err
	}
	r := t.result(d, from, nil)
	r.did(done)
	return t.env.print(r, func(w io.Writer) {
		r.write(w)
		fmt.Fprintln(w, "\nDone. Start the node on which you restored or recovered the registry, then start this one.")
	})
}

func newRegistryDiscard(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "discard",
		Short: "Discard a node's copy of the registry (stop the node first)",
		Long: `Discard the registry copy of a node that is quarantined because its metadata has
diverged from the other nodes (health code registry_split). Metadata that exists
only in this copy is lost.

Stop the node first. At its next start, it moves its copy aside in the data
directory and resyncs from the others. The command is refused unless another
node can read the registry, because this copy could be the last one. Without
--confirm, it only shows what it would do.`,
		Example: "  partctl registry discard --data-dir /var/lib/partstore/data",
		Args:    exactly(),
	}
	t := newTakeover(e, cmd)
	cmd.Flags().StringVar(&t.secretFile, "cluster-secret-file", "", secretFileHelp)
	cmd.Flags().StringVar(&t.confirmed, "confirm", "", "proceed; the value is the cluster `ID` that the command prints without this flag")
	cmd.RunE = e.offline(func(ctx context.Context, _ []string) error { return t.discard(ctx) })
	return cmd
}

func (t *takeover) discard(ctx context.Context) (err error) {
	d, err := t.open()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	secret, err := t.secret()
	if err != nil {
		return err
	}
	if err := d.CheckDiscard(ctx, secret); err != nil {
		return err
	}
	id := d.Identity()
	done, err := t.confirm(id.Cluster)
	if err == nil && done {
		err = d.Discard()
	}
	if err != nil {
		return err
	}
	r := struct {
		Done      bool   `json:"done"`
		Directory string `json:"directory"`
		Name      string `json:"name"`
		Cluster   string `json:"cluster_id"`
	}{done, t.dir, id.Name, id.Cluster.String()}
	return t.env.print(r, func(w io.Writer) {
		if done {
			fmt.Fprintf(w, "Done. Start node %s. It will resync the registry from the other nodes.\n", id.Name)
			return
		}
		fmt.Fprintf(w, "Would discard the registry copy of node %s. Metadata that only this node has would be lost.\nNothing was done. To proceed, add --confirm %s\n", id.Name, id.Cluster)
	})
}
