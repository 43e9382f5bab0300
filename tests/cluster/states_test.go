package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/repeats"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// logged counts what nodes log, before and after repetitions are left out.
type logged struct{ all, written atomic.Int64 }

// counted counts records on their way.
type counted struct {
	slog.Handler
	count *atomic.Int64
}

func (c counted) Handle(ctx context.Context, r slog.Record) error {
	c.count.Add(1)
	return c.Handler.Handle(ctx, r)
}

func (c counted) WithAttrs(attrs []slog.Attr) slog.Handler {
	return counted{c.Handler.WithAttrs(attrs), c.count}
}

func (l *logged) logger() *slog.Logger {
	text := slog.NewTextHandler(io.Discard, nil)
	return slog.New(counted{repeats.NewHandler(counted{text, &l.written}), &l.all})
}

// states is a cluster whose drives and clocks are as a test says.
type states struct {
	*testcluster.Cluster
	taken [7]atomic.Int64 // percent of the drives of node i
	ahead [7]atomic.Int64 // of the clock of node i
	log   logged
}

func startStates(t *testing.T) *states {
	t.Helper()
	s := &states{}
	log := s.log.logger()
	s.Cluster = startNodes(t, 6, scheme, func(cfg *node.Config) {
		i := testcluster.Number(cfg)
		cfg.StoreFS = testcluster.Drive{Taken: &s.taken[i]}
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(s.ahead[i].Load())) }
		cfg.Logger, cfg.Rebalance = log, "off"
		cfg.GCGrace, cfg.GCInterval = 100*time.Millisecond, 100*time.Millisecond
		if i == 6 { // its further drive is not there on the very first start
			cfg.StoreDirs = []string{driveOf(cfg.DataDir)}
		}
	})
	s.Must(s.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	return s
}

// is waits until a node says that the cluster is so, and for exactly these reasons.
func (s *states) is(through int, health admin.Health, codes ...string) (status admin.Status) {
	s.T.Helper()
	s.Await(fmt.Sprint("the cluster is ", health, codes), func() (err error) {
		status, err = s.Admin(through).Status(s.T.Context())
		var got []string
		for _, r := range status.Reasons {
			got = append(got, r.Code)
		}
		if err == nil && (status.Health != health || !slices.Equal(got, codes)) {
			err = fmt.Errorf("it is %s: %+v", status.Health, status.Reasons)
		}
		return err
	})
	return status
}

func (s *states) put(through int, key string, body []byte) error {
	return s.Client(through).PutObject(s.T.Context(), bucket, key, bytes.NewReader(body), int64(len(body)))
}

// TestStatesSayWhatIs takes a cluster through states that look alike from afar, and asks
// operators' and clients' sides what they are.
func TestStatesSayWhatIs(t *testing.T) {
	testtier.Gate(t)
	s := startStates(t)
	s.is(1, admin.HealthDegraded, admin.ReasonStoreDown) // a drive that was never there is missed
	s.Must(os.Mkdir(driveOf(s.Dir(6)), 0o700))
	s.Must(s.Stop(6))
	s.Must(s.Start(6))
	s.WaitReady()
	s.is(1, admin.HealthOK)

	body := payload(7, 300_000)
	s.Must(s.put(1, "kept", body))
	s.Must(s.put(2, "deleted", body))
	waitUntilWhole(s.Cluster, 1, map[string][]byte{"kept": body, "deleted": body})

	t.Log("drives fill up")
	s.taken[2].Store(85)
	s.is(3, admin.HealthOK, admin.ReasonDrivesFilling)
	for i := range s.taken {
		s.taken[i].Store(93)
	}
	s.is(3, admin.HealthOK, admin.ReasonDrivesFilling)
	s.taken[4].Store(100)
	s.is(3, admin.HealthDegraded, admin.ReasonDrivesFull, admin.ReasonDrivesFilling)
	// A full drive cannot heal, so no chunk may be missing. Only node 3 is known to have heard of node 4's drive.
	s.Must(s.put(3, "elsewhere", body))
	waitUntilWhole(s.Cluster, 3, map[string][]byte{"elsewhere": body})
	for i := range s.taken {
		s.taken[i].Store(100)
	}
	full := s.is(3, admin.HealthUnavailable, admin.ReasonDrivesFull)
	if full.Groups.AtRisk > 0 || full.Stores.Up != 7 {
		t.Errorf("with full drives groups are %+v, stores %+v", full.Groups, full.Stores)
	}
	for i := 1; i <= s.Nodes; i++ {
		s.Await("uploads are refused for lack of free space", func() error {
			err := s.put(i, "refused", body)
			if qsclient.StatusOf(err) != http.StatusInsufficientStorage || !strings.Contains(err.Error(), "insufficient_storage") {
				return fmt.Errorf("through node %d: %w", i, errors.Join(err, errors.New("want 507")))
			}
			return nil
		})
		s.Must(s.Admin(i).Ready(t.Context()), "a node with a full drive serves")
		got, err := read(t.Context(), s.Client(i), "kept", "")
		if err != nil || !bytes.Equal(got, body) {
			t.Errorf("read through node %d: %d bytes, %v", i, len(got), err)
		}
	}
	s.Must(s.Client(3).DeleteObject(t.Context(), bucket, "deleted"))
	for i := range s.taken {
		s.taken[i].Store(50)
	}
	s.Await("uploads are taken again", func() error { return s.put(5, "again", body) })
	s.is(3, admin.HealthOK)

	t.Log("a clock is wrong")
	s.ahead[3].Store(int64(5 * time.Hour))
	wrong := s.is(1, admin.HealthDegraded, admin.ReasonClock)
	if len(wrong.WrongClocks) != 1 || wrong.WrongClocks[0].Name != "node3" {
		t.Errorf("wrong clocks: %+v", wrong.WrongClocks)
	}
	s.Await("the node is not ready", func() error {
		if err := s.Admin(3).Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "clock") {
			return fmt.Errorf("ready: %w", errors.Join(err, errors.New("want its clock")))
		}
		return nil
	})
	if err := s.put(3, "refused", body); qsclient.StatusOf(err) != http.StatusServiceUnavailable {
		t.Errorf("a node whose clock is wrong answers %v, want 503", err)
	}
	s.Must(s.put(1, "by another", body))
	s.ahead[3].Store(0)
	s.is(1, admin.HealthOK)
	s.Must(s.Admin(3).Ready(t.Context()))

	t.Log("two nodes are gone")
	s.Must(errors.Join(s.Kill(5), s.Kill(6)))
	s.is(1, admin.HealthDegraded, admin.ReasonWithoutMargin)
	const many = 30
	more := func() {
		all := s.log.all.Load()
		s.Await("their peers have more to say", func() error {
			if n := s.log.all.Load() - all; n < many {
				return fmt.Errorf("%d lines", n)
			}
			return nil
		})
	}
	more() // of each kind once
	written := s.log.written.Load()
	if more(); s.log.written.Load()-written > many/3 {
		t.Errorf("%d of %d further lines about two dead peers are logged", s.log.written.Load()-written, many)
	}

	t.Log("all drives are read-only")
	for i := 1; i <= s.Nodes; i++ {
		if i < 5 {
			s.Must(s.Stop(i))
		}
		s.Must(os.WriteFile(filepath.Join(s.Dir(i), "store", "fenced"), []byte("read-only file system"), 0o600))
	}
	for i := 1; i <= s.Nodes; i++ {
		s.Must(s.Start(i))
	}
	s.Await("what there is can be read", func() error {
		got, err := read(t.Context(), s.Client(2), "kept", "")
		if err == nil && !bytes.Equal(got, body) {
			err = errors.New("other bytes")
		}
		return err
	})
	s.Await("the cluster says so", func() error {
		status, err := s.Admin(2).Status(t.Context())
		if err == nil && (status.Health != admin.HealthUnavailable || status.Reasons[0].Code != admin.ReasonStoreFenced || status.Groups.Unreadable > 0) {
			err = fmt.Errorf("it is %s: %+v, %+v", status.Health, status.Reasons, status.Groups)
		}
		return err
	})
}
