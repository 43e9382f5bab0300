package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/transit/transittest"
	"github.com/partstore/partstore/node/datadir"
)

func TestMovingAKeyToVault(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	vault := transittest.New(t)
	vault.CreateKey("one")
	vault.SetMaxTTL(24 * time.Hour)
	n := realNode{t, testcluster.Start(t, 2, layout.Scheme{}, func(cfg *node.Config) { cfg.Vault = vault.Config() })}
	backup := func(member int, age time.Duration) string {
		made := time.Now().Add(-age)
		file := filepath.Join(n.cluster.Dir(member), datadir.BackupsDir, "registry-node-cluster-"+made.Format("20060102T150405Z.backup"))
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Chtimes(file, made, made)); err != nil {
			t.Fatal(err)
		}
		return file
	}
	n.must("kms create moved")
	holdsKey := map[string]bool{backup(1, time.Hour): false, backup(1, 0): true, backup(2, 0): true}
	setAside := filepath.Join(n.cluster.Dir(1), datadir.ReplacedPrefix+"1", datadir.BackupsDir)
	if err := os.MkdirAll(setAside, 0o700); err != nil {
		t.Fatal(err)
	}
	holdsKey[setAside] = true
	for _, step := range []struct {
		line  string
		moves bool
	}{{"kms rotate moved", false}, {"kms rotate moved --transit one", true}, {"kms rotate moved", false}} {
		_, stdout, stderr := n.run(step.line)
		for file, holds := range holdsKey {
			want := holds && step.moves
			if _, err := os.Stat(file); err != nil || strings.Contains(stdout, file) != want {
				t.Errorf("%s: want %s to exist (%v), and to be named: %t\n%s%s", step.line, file, err, want, stdout, stderr)
			}
		}
	}
	n.await(true, admin.ReasonVaultTokenExpires, "health")
}
