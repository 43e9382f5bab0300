package membership

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
)

// A new node without the setting "name" is named after its host. That name is provisional until
// the node has registered: if another node has it, the node appends the start of its own ID, saves
// the result and is opened again. It checks gossip, asks the member that lets it join, and
// checks the registry before and after it registers. Of two nodes that register one name at
// the same time, at least the later one sees the other.

// ErrRenamed ends a node that must be opened again to use its new name.
var ErrRenamed = errors.New("the node was renamed")

// nameSuffix is how many digits of its ID make a node's name unique.
const nameSuffix = 8

var (
	usableHost = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]*$`)
	// These identify no machine: localhost, the start of an IP address, a container ID.
	uselessHost = regexp.MustCompile(`^((ip6-)?localhost[46]?|[0-9]+|[0-9a-f]{12})$`)
)

// nameOfHost returns the node name for a host name, or "" if it would not identify a machine.
func nameOfHost(host string) string {
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	if !usableHost.MatchString(name) || uselessHost.MatchString(name) {
		return ""
	}
	return name[:min(len(name), cluster.MaxNameLength-1-nameSuffix)]
}

// nameAfterHost names a new node after its host, and reports whether the node has that name
// by default. A node in the directory of an earlier one keeps the name of that one.
func (d *Dir) nameAfterHost(id *datadir.Identity) bool {
	host, _ := os.Hostname() // "" if it fails
	name := nameOfHost(host)
	if d.cfg.Name != "" || name == "" {
		return false
	}
	if t, found, _ := datadir.FindTrace(d.cfg.Path); found && t.Name != "" && t.Node != id.Node {
		return false
	}
	if datadir.LacksIdentity(d.cfg.Path) {
		id.Name = name
	}
	return id.Name == name
}

// mustRename reports whether a member's reply says that the node's provisional name is taken.
func (f *formation) mustRename(reply formReply) bool {
	return f.hostNamed && (reply.Taken || !reply.Known.IsZero())
}

// rename saves a unique name, and returns ErrRenamed.
func (f *formation) rename() error {
	name := f.name + "-" + f.self.String()[:nameSuffix]
	if err := f.Update(func(id *datadir.Identity) { id.Name = name }); err != nil {
		return err
	}
	f.log.Info("another node is named after this host name; using a unique name", "new_name", name)
	return ErrRenamed
}

// nameTaken reports whether the registry knows another node of a name, even a removed one.
func nameTaken(t metadata.Topology, name string, self layout.NodeID) bool {
	return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.Name == name && m.ID != self })
}

// Register is takeIncarnation, but gives up a provisional name that is taken.
func (mb *Member) Register(ctx context.Context) error {
	known := func(t metadata.Topology) bool {
		return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == mb.cfg.Dir.self })
	}
	if t, _ := mb.registry.LocalTopology(); !mb.formation.hostNamed || known(t) {
		return mb.takeIncarnation(ctx)
	}
	switch t, err := mb.awaitTopology(ctx); {
	case err != nil:
		return err
	case known(t): // the local copy was resyncing
		return mb.takeIncarnation(ctx)
	case nameTaken(t, mb.formation.name, mb.cfg.Dir.self):
		return mb.formation.rename()
	}
	if err := mb.takeIncarnation(ctx); err != nil {
		return err
	}
	t, err := mb.awaitTopology(ctx)
	if err == nil && nameTaken(t, mb.formation.name, mb.cfg.Dir.self) {
		return mb.formation.rename()
	}
	return err
}

// awaitTopology reads the current topology as soon as the registry is available.
func (mb *Member) awaitTopology(ctx context.Context) (metadata.Topology, error) {
	for {
		t, err := mb.registry.Topology(ctx)
		if err == nil {
			return t, nil
		}
		if !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return t, fmt.Errorf("check the node name: %w", err)
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return t, context.Cause(ctx)
		}
	}
}
