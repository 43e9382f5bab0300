package membership

import (
	"cmp"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/gossip"
)

// A new node without a "name" setting is named after its host. That name is provisional until the node has
// registered in the registry. If another node has the same name, the new node appends the first digits of its own
// ID to the name, saves the result and restarts within its process.
//
// The node looks for a conflict four times: in gossip, in the reply to its join request, in the registry before it
// registers, and in the registry after it registers. If two nodes register the same name concurrently, the last
// check ensures that at least the later node sees the conflict.

// ErrRenamed reports that the node has saved a new name, and must restart to use that name.
var ErrRenamed = errors.New("the node was renamed")

// nameSuffix is how many digits of the node ID are appended to make a name unique.
const nameSuffix = 8

var (
	usableHost = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]*$`)
	// uselessHost matches names that do not identify a machine: localhost, container IDs, and plain numbers. A
	// plain number is what nameOfHost gets from a host name that is an IP address.
	uselessHost = regexp.MustCompile(`^((ip6-)?localhost[46]?|[0-9]+|[0-9a-f]{12})$`)
)

// nameOfHost derives a node name from a host name, short enough for rename to append its suffix. It returns "" if
// the result would be invalid or would not identify a machine.
func nameOfHost(host string) string {
	name, _, _ := strings.Cut(strings.ToLower(host), ".")
	if !usableHost.MatchString(name) || uselessHost.MatchString(name) {
		return ""
	}
	return name[:min(len(name), gossip.MaxNameLength-1-nameSuffix)]
}

// nameAfterHost sets id.Name from the host name if the node is new and has no configured name. It reports whether
// the node, new or not, has this default name.
//
// It leaves id.Name unchanged if another node used the data directory before, because the new node then inherits
// that node's name. The evidence for such use is a trace file, a marker outside the directory (see unmounted.go).
func (d *Dir) nameAfterHost(id *datadir.Identity) bool {
	host, _ := os.Hostname() // host is empty after an error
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

// nameOfRestored chooses the name of a node that a restore has created without one.
func (d *Dir) nameOfRestored(node layout.NodeID) string {
	host, _ := os.Hostname() // host is empty after an error
	return cmp.Or(d.cfg.Name, nameOfHost(host), "node-"+node.String()[:nameSuffix])
}

// mustRename reports whether this node is named after its host, and a member's reply says that another node has or
// had the same name.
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

// nameTaken reports whether the registry lists a node other than self with the given name, even a node that has
// been removed.
func nameTaken(t metadata.Topology, name string, self layout.NodeID) bool {
	return slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.Name == name && m.ID != self })
}
