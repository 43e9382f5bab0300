package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

func TestRecoverWarnsOnlyIfTheSecretsAreLost(t *testing.T) {
	saved := t.TempDir()
	if err := datadir.SaveSecrets(saved, datadir.NewSecrets()); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		cfg   node.Config
		warns bool
	}{
		"saved":      {node.Config{DataDir: saved}, false},
		"configured": {node.Config{DataDir: t.TempDir(), AccessKeyID: "id", SecretAccessKey: "key", ClusterSecret: "secret"}, false},
		"in part":    {node.Config{DataDir: t.TempDir(), AccessKeyID: "id", SecretAccessKey: "key"}, true},
		"lost":       {node.Config{DataDir: t.TempDir()}, true},
	} {
		var out strings.Builder
		if warnOfLostSecrets(&out, tc.cfg); strings.Contains(out.String(), "cannot start") != tc.warns {
			t.Errorf("%s: the output is %q", name, out.String())
		}
	}
}
