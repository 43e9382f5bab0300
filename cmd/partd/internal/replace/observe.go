package replace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

const (
	// waitLimit limits only the retries. The node keeps trying after it.
	waitLimit = 5 * time.Minute
	// listenLimit is how long a node may take to open its admin port, which it does before it reads its drives.
	listenLimit = time.Minute
	// progressInterval is the least time between two lines of progress.
	progressInterval = 5 * time.Second
	observeTimeout   = time.Minute
)

// client returns a client of the node, with the configured admin token, or else the one that the node has generated.
func (c *Command) client() (*admin.Client, error) {
	token := c.Node.AdminToken
	if saved, err := textfile.Read(filepath.Join(c.Node.DataDir, datadir.TokenName)); token == "" && err == nil && datadir.IsToken(saved) {
		token = saved
	}
	return admin.NewClient(c.AdminURL, token)
}

// await repeats try while it fails because the node or the cluster is not ready.
func (c *Command) await(ctx context.Context, try func() error) error {
	began := time.Now()
	shown, shownAt, heardAt := "", began, began
	backoff := tick.Backoff{First: 100 * time.Millisecond, Max: 2 * time.Second}
	for pause := backoff.First; ; pause = backoff.Next(pause) {
		err := try()
		if !errors.Is(err, syscall.ECONNREFUSED) {
			heardAt = time.Now()
		}
		switch {
		case errors.Is(err, admin.ErrUnauthorized):
			return fmt.Errorf("%w; set PARTSTORE_ADMIN_TOKEN to a token that may change drives, and repeat this command", err)
		case !errors.Is(err, admin.ErrNotReady) && !errors.Is(err, admin.ErrUnavailable) && !errors.Is(err, admin.ErrConflict):
			return err
		case time.Since(began) > waitLimit, time.Since(heardAt) > listenLimit, tick.Sleep(ctx, pause) != nil:
			return fmt.Errorf("stopped waiting: %w\nThe replacement is not finished. Check %s, and repeat this command", err, c.log())
		case err.Error() != shown && time.Since(shownAt) > progressInterval:
			shown, shownAt = err.Error(), time.Now()
			c.say("Waiting: %s", terminal.Line(shown))
		}
	}
}

func (c *Command) log() string {
	if c.Service == nil {
		return "the node's log"
	}
	return `"journalctl -u ` + systemd.Unit + `"`
}

// observe collects the facts about the cluster. It fails unless the node is a member, and the registry has a quorum.
func (c *Command) observe(ctx context.Context, d disk) (f clusterFacts, err error) {
	ctx, cancel := context.WithTimeout(ctx, observeTimeout)
	defer cancel()
	client, err := c.client()
	if err != nil {
		return f, err
	}
	if d.data { // otherwise the node may not be ready until it has the new drive
		if err := client.Ready(ctx); err != nil {
			return f, err
		}
	}
	_, _ = client.TokenFile(ctx) // a new node generates its token on demand; without one, the calls below report the error
	if client, err = c.client(); err != nil {
		return f, err
	}
	members, err := client.Members(ctx)
	if err != nil {
		return f, err
	}
	id, err := datadir.Load(c.Node.DataDir, "")
	if err != nil {
		return f, err
	}
	if f, err = c.readNewDisk(d, id); err != nil {
		return f, err
	}
	list, err := client.AllNodes(ctx)
	if err != nil {
		return f, err
	}
	joined := slices.IndexFunc(members.Members, func(m admin.Member) bool { return m.ID == id.Node })
	self := slices.IndexFunc(list.Nodes, func(n admin.Node) bool { return n.ID == id.Node && n.Alive })
	if joined < 0 || self < 0 {
		return f, fmt.Errorf("%w: the cluster at %s does not list this node yet", admin.ErrNotReady, c.AdminURL)
	}
	f.nodes, f.self = list.Nodes, list.Nodes[self]
	for _, m := range members.Members[:joined] {
		f.earlier = append(f.earlier, m.ID)
	}
	for _, removed := range members.Removed {
		f.earlier = append(f.earlier, removed.ID)
	}
	if !f.settled(id) {
		return f, fmt.Errorf("%w: the node is opening its drives", admin.ErrNotReady)
	}
	return f, nil
}

// readNewDisk returns the facts that come from files.
func (c *Command) readNewDisk(d disk, id datadir.Identity) (f clusterFacts, err error) {
	f = clusterFacts{dir: d.dir, data: d.data, old: c.Old}
	if d.data {
		f.dir = filepath.Join(d.dir, datadir.StoreDir)
	}
	if f.holds, _, err = chunkstore.Identify(vfs.OS{}, f.dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	if d.data && f.holds.IsZero() && !c.Node.NoChunksInDataDir {
		return f, fmt.Errorf(`the data directory is intact, but has no drive in %s; see "partctl health"`, terminal.Word(f.dir))
	}
	f.replaces = id.Known(f.holds).Replaces
	note, err := datadir.LoadReplacement(c.Node.DataDir)
	if note != nil {
		f.former, f.formerDrive, f.readded = note.Former, note.Drive, note.Added
	}
	return f, err
}

// settled is false while the registry or gossip lacks a drive that the node has open, which would then look failed.
func (f clusterFacts) settled(id datadir.Identity) bool {
	own := !f.holds.IsZero() && (f.holds == id.Drive || f.holds == id.Known(f.holds).Drive)
	if own && !slices.ContainsFunc(f.self.Stores, func(s admin.Store) bool { return s.ID == f.holds }) {
		return false
	}
	return f.self.DataDir != "" && !slices.ContainsFunc(f.self.Stores, func(s admin.Store) bool {
		explained := s.Fault != "" || s.Hung || s.MissingSeconds > 0 || s.Dir == "" || s.Duty != "in"
		return s.State == admin.StoreDown && !explained
	})
}
