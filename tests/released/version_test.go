package released

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// hurriesSince is the first cluster version with "partctl repair full-speed".
const hurriesSince = metadata.Version6

// version asks a node of today's program for the version of the cluster.
func (c *cluster) version(node int) (admin.Upgrade, error) {
	return c.Admin(node).Upgrade(c.T.Context())
}

// raisesVersion reports whether the current code has a newer cluster version than the release. After
// a release it has none, until a format is added.
func (u *upgrade) raisesVersion() bool { return u.old.knows < today.knows }

// keepsVersion makes sure that the cluster keeps its version as long as somebody does
// not know the next, and says who that is. If there is no next version, it must wait for nothing.
func (u *upgrade) keepsVersion(node int) {
	u.T.Helper()
	defer u.slowClients()()
	u.Await("the nodes that keep the version", func() error {
		is, err := u.version(node)
		if err == nil && is.Version != u.old.knows {
			u.T.Fatalf("the version is %d, and not all know it: %+v", is.Version, is.Members)
		}
		expected := is.Waits == ""
		if u.raisesVersion() {
			expected = strings.Contains(is.Waits, cmp.Or(u.obstacle, "node"))
		}
		if err == nil && !expected {
			err = fmt.Errorf("waits for %q", is.Waits)
		}
		return err
	})
	if u.old.knows < replacesRootSince { // its nodes would go on taking the key
		u.operate(node, "key", "create", "usr-root")
		u.notYet(node, "key", "disable", u.AccessKeyID)
	}
	if u.old.knows < hurriesSince {
		u.notYet(node, "repair", "full-speed")
	}
	if u.old.knows < scopesSince {
		u.refusesScopes(node)
	} else {
		key := u.readOnlyKey(node)
		for i := 1; i <= u.Count(); i++ {
			u.onlyReads(i, key)
		}
	}
	if u.old.knows < versioningSince {
		u.refusesVersioning(node)
	}
}

// notYet makes sure that a command is refused because of nodes that are not upgraded.
func (u *upgrade) notYet(node int, args ...string) {
	u.T.Helper()
	u.Await(fmt.Sprint("partctl refuses ", args), func() error {
		if out, _ := u.ctl(today.partctl, node, args...); !strings.Contains(string(out), metadata.ErrNotYet.Error()) {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
}

// rises waits until the version is the newest one that all programs know, on every node.
func (c *cluster) rises(newest metadata.Version) {
	c.T.Helper()
	for i := 1; i <= c.Count(); i++ {
		c.Await(fmt.Sprintf("the version rises on node %d", i), func() error {
			is, err := c.version(i)
			if err == nil && is.Version != newest {
				err = fmt.Errorf("%+v", is)
			}
			return err
		})
	}
}

// refuses makes sure that the release does not run a node any more once the version has
// risen, and says why, and that today's program then does as before.
func (u *upgrade) refuses(node int) {
	u.T.Helper()
	u.rises(metadata.Known)
	key := u.readOnlyKey(node)
	for i := 1; i <= u.Count(); i++ {
		u.onlyReads(i, key)
	}
	u.healthy(node%u.Count() + 1)
	u.Must(u.Stop(node))
	since := len(u.log(node))
	u.Use(node, u.old.partd)
	u.Must(u.Start(node))
	u.servesNoKey(node, key)
	u.Await("the release refuses an upgraded node", func() error {
		if !u.outdated(node, since) {
			return errors.New("it does not say so")
		}
		return nil
	})
	u.Use(node, today.partd)
	u.Must(u.Start(node))
	u.AwaitReady()
	u.onlyReads(node, key)
}

// outdated reports whether a node has said, since its log was so long, that the release is
// too old for its directory, and ends it then.
func (u *upgrade) outdated(node, since int) bool {
	u.T.Helper()
	said := u.log(node)[since:]
	switch {
	case strings.Contains(said, "this binary reads 1"): // the first release ends by itself
		if u.Wait(node) == nil {
			u.T.Errorf("node %d refused its directory with status 0", node)
		}
	case strings.Contains(said, "this program is too old for the registry"), strings.Contains(said, "this release is too old"): // others wait
		u.Must(u.Stop(node))
	default:
		return false
	}
	return true
}

func (u *upgrade) log(node int) string {
	u.T.Helper()
	b, err := os.ReadFile(u.Log(node))
	u.Must(err)
	return string(b)
}
