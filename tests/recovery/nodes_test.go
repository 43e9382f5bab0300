package recovery

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// The tests in this file run the procedures for nodes in docs/guides.

// "Replace a dead node" under its name: the new node joins after out_grace, or at once
// after the old node's drives are marked dead.
func TestADeadNodeIsReplacedUnderItsName(t *testing.T) {
	testtier.Slow(t)
	for name, grace := range map[string]time.Duration{"after-out-grace": 8 * time.Second, "after-store-replace": time.Hour} {
		t.Run(name, func(t *testing.T) {
			isolated(t, func() {
				c := startCluster(t, threeNodes, fmt.Sprint("PARTSTORE_OUT_GRACE=", grace))
				c.store(smallObjects(10)...)
				first, m := c.node(1), c.node(3)
				joinToken, dead := first.must("partctl node invite"), c.driveOn(m, m.drives[0]).ID
				lost := time.Now()
				m.lose()
				m.drives[0].replace()
				m.join(joinToken)
				if grace > waitTimeout {
					m.awaitReport("already has an offline node named node3")
					c.await("the drive is marked dead", func() error { // the dead node may have been the leader
						return first.succeeds("partctl", "drive", "replace", dead.String(), "--override", "allow-data-loss")
					})
				}
				c.await("the new node is ready", func() error { return m.succeeds("partd", "healthcheck") })
				if waited := time.Since(lost); grace < waitTimeout && waited < grace {
					t.Errorf("the node joined after %s, before out_grace", waited)
				}
				c.settle()
				first.lose() // the new node has its share of the data, and a vote
				c.awaitService()
			})
		})
	}
}

// "Restore a backup" with --name: a new machine restores the backup, and the node that has
// the chunks adopts the restored cluster.
func TestABackupIsRestoredOnANewMachine(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, oneDrive)
		c.store(smallObjects(10)...)
		old, m, backup := c.node(1), c.spare(), filepath.Join(t.TempDir(), "registry.backup")
		old.must("partctl registry backup %s", backup)
		old.stop()
		m.must("partctl registry verify %s", backup)
		restore := fmt.Sprintf("partctl registry restore %s --name %s", backup, m.name)
		secrets, err := datadir.LoadSecrets(old.dataDir())
		c.must(err)
		m.settings = []string{
			"PARTSTORE_SEEDS=" + c.lan.Addr(old.host) + ":7072", "PARTSTORE_CLUSTER_SECRET=" + secrets.ClusterSecret, "PARTSTORE_SEALING_KEYS=" + secrets.SealingKeys,
			"PARTSTORE_ACCESS_KEY_ID=" + secrets.AccessKeyID, "PARTSTORE_SECRET_ACCESS_KEY=" + secrets.SecretAccessKey,
		}
		next := commandsIn(m.must("%s %s", restore, confirmation.FindString(m.must("%s", restore))))
		c.must(old.succeeds(next[0]...)) // registry adopt
		m.start()
		old.start()
		c.awaitService()
	})
}

// "A directory that went back in time": the node with the newer history is lost
// permanently, and "member remove" ends the state.
func TestRemovingTheNodeWithAnotherHistoryEndsTheSplit(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, threeNodes)
		c.store(smallObjects(3)...)
		knows, stale, away := c.node(1), c.node(2), c.node(3)
		away.stop()
		away.gone = true
		stale.stop()
		old := t.TempDir()
		c.copyDir(stale.dataDir(), old)
		stale.start()
		c.await("two nodes acknowledge a bucket", func() error {
			_, err := knows.request(http.MethodPut, "/forgotten", nil)
			return err
		})
		stale.stop()
		last, err := knows.status()
		c.must(err)
		knows.stop()
		knows.gone = true
		stale.drives[0].replace()
		c.copyDir(old, stale.dataDir())
		stale.start()
		away.start()
		// Raft elects the log with the later term, and the other history is quarantined.
		// That must be the one of the node that returns.
		c.passTerm(last.Term, stale, away)
		c.awaitService()

		knows.start()
		stale.awaitReport(admin.ReasonSplit)
		c.awaitStatus(stale, "/forgotten", http.StatusServiceUnavailable)
		knows.lose()
		stale.must("partctl member remove %s --yes --force", knows.name)
		c.awaitStatus(stale, "/forgotten", http.StatusNotFound)
		c.await("the finding ends", func() error {
			if report := stale.report(); strings.Contains(report, admin.ReasonSplit) {
				return errors.New(report)
			}
			return nil
		})
		c.awaitService()
	})
}

// passTerm moves the leadership between two voters until one leads in a later term.
func (c *cluster) passTerm(term uint64, a, b *machine) {
	c.t.Helper()
	c.await(fmt.Sprintf("a node leads after term %d", term), func() error {
		s, err := a.status()
		switch {
		case err != nil:
			return err
		case s.Leader == nil:
			return errors.New("there is no leader")
		case s.Term > term:
			return nil
		}
		next := a
		if s.Leader.Name == a.name {
			next = b
		}
		return errors.Join(fmt.Errorf("the term is %d", s.Term), a.succeeds("partctl", "registry", "transfer", next.name))
	})
}

func (c *cluster) awaitStatus(m *machine, path string, status int) {
	c.t.Helper()
	c.await(fmt.Sprintf("GET %s returns %d", path, status), func() error {
		if _, err := m.request(http.MethodGet, path, nil); !hasStatus(err, status) {
			return fmt.Errorf("it returned %w", err)
		}
		return nil
	})
}
