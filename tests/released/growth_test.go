package released

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// growsSince is the version of a cluster from which on it begins on one drive, and changes
// its scheme.
const growsSince = metadata.Version3

// sixNodes are those of the directories of a release, as they were set then.
func sixNodes(release metadata.Version, partd, dir string) testprocess.Config {
	cfg := testprocess.Config{Partd: partd, Dir: dir, Env: []string{"PARTSTORE_SCHEME=3+2", "PARTSTORE_HEAL_INTERVAL=1s"}} // so that slots can move
	if release >= growsSince {
		cfg.Env = append(cfg.Env, "PARTSTORE_SCHEME=1+2", "PARTSTORE_GC_GRACE=1s", "PARTSTORE_GC_INTERVAL=1s") // other schemes follow
		cfg.Own = func(i int) []string { return []string{fmt.Sprintf("PARTSTORE_ZONE=zone%d/rack%d", (i+2)/3, (i+1)/2)} }
	}
	return cfg
}

// mixSchemes leaves groups behind that are empty, or ended, and parts in groups of two schemes.
func (s *shelf) mixSchemes(p programs) {
	s.T.Helper()
	s.rises(p.knows)
	s.obey(p.partctl, "scheme set 2+2 --force")
	s.awaitMoved(1)
	s.Await("empty groups end", func() error {
		if is := s.schemes(); p.knows >= metadata.Version4 && len(is.Groups) > 1 {
			return fmt.Errorf("%+v", is)
		}
		return nil
	})
	s.obey(p.partctl, "scheme pause", "scheme set 3+2 --force")
}

// awaitMoved waits until all parts are in groups of the scheme that new ones have.
func (c *cluster) awaitMoved(through int) {
	c.T.Helper()
	c.Await("all parts have one scheme", func() error {
		is, err := c.scheme(through)
		if err == nil && slices.ContainsFunc(is.Groups, func(g admin.SchemeGroups) bool { return g.Scheme != is.Scheme && g.Parts > 0 }) {
			err = fmt.Errorf("%+v", is)
		}
		return err
	})
}

func (c *cluster) scheme(through int) (admin.Scheme, error) {
	return c.Admin(through).Scheme(c.T.Context())
}

// schemes returns what groups there are, and what is in them.
func (c *cluster) schemes() *admin.Scheme {
	c.T.Helper()
	is, err := c.scheme(1)
	c.Must(err)
	for i := range is.Groups {
		is.Groups[i].Survives = layout.LevelNone // changes as slots move
	}
	is.SharedHardware = false // the nodes share this machine, which releases did not report
	return &is
}

// oneScheme compares groups with those of before, and has what is in old ones moved.
func (c *cluster) oneScheme(was *admin.Scheme) {
	c.T.Helper()
	if is := c.schemes(); !reflect.DeepEqual(is, was) || len(was.Groups) < 2 || !was.Paused {
		c.T.Errorf("groups are %+v, were %+v", is, was)
	}
	c.obey(today.partctl, "scheme resume")
	c.awaitMoved(1)
}

// The directories of six nodes of the first release become a cluster that grows as any
// other does: it takes a node, and another scheme and the one before, while clients use it
// and nodes are killed. Nothing that was acknowledged is lost.
func TestAClusterOfTheFirstReleaseGrows(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	dir, was := unpacked(t, releases(t)[0])
	rnd := testrand.New(t)
	cfg := sixNodes(metadata.Version1, today.partd, dir)
	cfg.Later = 1
	c := start(t, cfg)
	u := &upgrade{cluster: c, ledger: was.ledger, old: today, keepRetrying: true}
	u.under(rnd, func() {
		u.Must(u.Start(7))
		u.AwaitReady()
		u.rises(metadata.Known)
		for _, scheme := range []string{"2+1", "4+2", "3+2"} {
			u.operate(1+rnd.IntN(6), "scheme", "set", scheme, "--force")
			victim := 1 + rnd.IntN(7)
			u.Must(u.Kill(victim))
			u.progress(20)
			u.Must(u.Start(victim))
			u.AwaitReady()
		}
		u.awaitMoved(7)
	})
	u.healthy(7)
	if is, err := u.Status(7); err != nil || is.Nodes.Up != 7 || is.Stores.Up != 7 {
		t.Errorf("with a seventh node: %+v, %v", is, err)
	}
}
