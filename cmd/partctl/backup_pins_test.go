package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func (s *repairSite) wantPins(n int) {
	s.t.Helper()
	if pins, _ := filepath.Glob(filepath.Join(s.dir, "*.pin-*")); len(pins) != n {
		s.t.Fatalf("the pins are %q, want %d", pins, n)
	}
}

func TestARestorePinsItsBackupUntilItIsComplete(t *testing.T) {
	t.Parallel()
	s := startRepairSite(t, 1, 1, layout.Scheme{})
	s.put("/plain/a", 1000)
	s.must("backup create --keep 1", s.dir)
	s.must("backup restore --data-dir", t.TempDir(), s.dir)
	s.want(1, "--replace", "backup restore", s.dir)
	s.want(1, "stop the node first", "backup restore --replace", s.dir)
	s.wantPins(0)

	trial := t.TempDir()
	for range 2 { // the second replaces the first
		s.must("backup restore --new-cluster --replace --data-dir", trial, s.dir)
		s.wantPins(1)
	}
	s.put("/plain/a", 1000)
	s.want(0, "Backup 1 is pinned", "backup create", s.dir)
	s.want(0, "Backup 1 is intact", "backup verify --backup 1", s.dir)
	_, unpin, _ := strings.Cut(s.must("backup list", s.dir), "\n  partctl ")

	s.cluster.Must(s.cluster.Stop(1))
	s.must("backup restore --new-cluster --replace", s.dir)
	s.cluster.Must(s.cluster.Start(1))
	s.cluster.Eventually("a repair can begin", func() bool {
		status, _, _ := s.run("backup repair --dry-run", s.dir)
		return status == 0
	})
	s.wantPins(2)
	s.want(0, "The restore is complete", "backup repair", s.dir)
	s.wantUnreadable()
	s.wantPins(1)

	s.want(1, "has no pin", "backup unpin", s.dir, "1.json")
	s.must(strings.TrimSpace(unpin))
	s.wantPins(0)
}
