package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/node/datadir"
)

func TestSettingsAsPeopleTypeThem(t *testing.T) {
	t.Chdir(t.TempDir())
	file := writeFile(t, "\ufeffdata_dir: ~/ps\r\nstore_dirs: [~/a, /b]\r\nscrub_period: 14d\r\npayload_memory: 1GiB\r\nheal_bandwidth: 32 MiB/s\r\n"+
		"rebalance: false\r\npeer_tls: Yes\r\ns3_listen: no\r\naccess_log: true\r\nbackup_dir: false\r\nlog_level: WARNING\r\nlog_format: JSON\r\n---\r\n")
	c, err := configure(newServe(nil).Flags(), []string{"HOME=/nonexistent/u", "PARTSTORE_CONFIG=" + file, "PARTSTORE_MAX_BUCKETS=5\r"})
	if err != nil {
		t.Fatal(err)
	}
	n := c.node
	words := strings.Join([]string{n.DataDir, n.StoreDirs[0], n.StoreDirs[1], n.Rebalance, n.PeerTLS, n.S3Listen, n.AccessLog, n.BackupDir, c.logLevel.String(), c.logFormat}, " ")
	if want := "/nonexistent/u/ps /nonexistent/u/a /b off on off all off WARN json"; words != want {
		t.Errorf("settings = %q, want %q", words, want)
	}
	if n.ScrubPeriod != 14*24*time.Hour || n.PayloadMemory != 1024 || n.HealBandwidth != 32<<20 || n.MaxBuckets != 5 || len(c.suspicions) > 0 {
		t.Errorf("settings = %+v, suspicions %v", n, c.suspicions)
	}
}

func TestHealBandwidthIsAutomaticByDefault(t *testing.T) {
	file := writeFile(t, "heal_bandwidth: 64MiB\n")
	for _, env := range [][]string{required(), append(required(), "PARTSTORE_CONFIG="+file, "PARTSTORE_HEAL_BANDWIDTH=auto")} {
		if c, err := configure(newServe(nil).Flags(), env); err != nil || c.node.WithDefaults().HealBandwidth != 0 {
			t.Errorf("%v: a limit of %d, %v", env, c.node.WithDefaults().HealBandwidth, err)
		}
	}
}

func TestSuspiciousSettingsAreRefusedOnlyForNewNodes(t *testing.T) {
	t.Chdir(t.TempDir())
	existing := t.TempDir()
	id, err := datadir.Load(existing, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if err := datadir.Save(existing, id); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		yaml, message string
		onNewNode     int
	}{
		{"admin_token: ${HIDDEN_ADMIN_TOKEN}", "does not expand", exitError},
		{"admin_token: ${HIDDEN_ADMIN_TOKEN}\nseeds: [a:1]", "does not expand", exitDone},
		{"zone: $ZONE", "does not expand", exitError},
		{"admin_token: !HIDDEN", "line 1: admin_token begins with a YAML tag", exitError},
		{"zone: [a, b]", "not a list", exitError},
		{"zone: a\n---\nrebalance: off", "first YAML document", exitError},
		{"backup_dir: true", "file name", exitError},
		{"backup_dir: offsite:partstore", "host or a URL", exitError},
		{"heal_bandwidth: 100", "100 bytes per second", exitDone},
		{"payload_memory: 134217728", "134217728 MiB is out of range", exitDone},
		{"admin_token: |\n  HIDDEN-0123456789\n", "line break", exitDone},
		{"admin_token_file: " + writeFile(t, "\n"), "is empty", exitDone},
		{"seeds: node1", "host:port", exitDone},
		{"base_domains: https://example.com", "matches no host", exitDone},
	} {
		for dir, want := range map[string]int{"new": c.onNewNode, existing: exitDone} {
			status, stdout, stderr := partd(t, required(), "config", "check", "--data-dir", dir, "--config", writeFile(t, c.yaml))
			if status != want || !strings.Contains(stderr, c.message) || strings.Contains(stdout+stderr, "HIDDEN") {
				t.Errorf("%q in %s: status %d, want %d and %q:\n%s", c.yaml, dir, status, want, c.message, stderr)
			}
		}
	}
}

func TestExistingLiteralPathsKeepTheirMeaning(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"~/ps", "false"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	values, err := resolve(newServe(nil).Flags(), []string{"HOME=/h", "PARTSTORE_DATA_DIR=~/ps", "PARTSTORE_BACKUP_DIR=false"})
	if err != nil {
		t.Fatal(err)
	}
	if c, err := assemble(values); err != nil || c.node.DataDir != "~/ps" || c.node.BackupDir != "false" || len(c.suspicions) != 2 {
		t.Errorf("data_dir %q, backup_dir %q, suspicions %v, %v", c.node.DataDir, c.node.BackupDir, c.suspicions, err)
	}
}

func TestYAMLSyntaxErrorGivesOneMessage(t *testing.T) {
	for _, text := range []string{"zone: a\n\tname: b\n", "zone: [a\n", "zone: a\nzone: b\n", "admin_token: *HIDDEN\n", "# caf\xe9\n"} {
		status, stdout, stderr := partd(t, nil, "config", "check", "--config", writeFile(t, text))
		if status != exitError || stdout != "" || strings.Count(stderr, "\n") != 1 || strings.Contains(stderr, "HIDDEN") {
			t.Errorf("%q: status %d, output %q, errors %q", text, status, stdout, stderr)
		}
	}
}

func TestConfigCheckRejectsWhatStartupRejects(t *testing.T) {
	for _, args := range [][]string{
		{"--qingstor-listen", "7070"}, {"--s3-listen", ":99999"}, {"--peer-listen", "http://127.0.0.1:7071"}, {"--gossip-listen", "127.0.0.1"},
		{"--qingstor-listen", ":7071"}, {"--name", strings.Repeat("n", 300)}, {"--zone", strings.Repeat("z", 300)}, {"--election-timeout", "1ms"},
		{"--gossip-probe-timeout", "1ms"}, {"--gossip-probe-timeout", "2s"},
		{"--data-dir", filepath.Join(writeFile(t, ""), "below")},
	} {
		status, _, stderr := partd(t, required(), append([]string{"config", "check"}, args...)...)
		if key := strings.ReplaceAll(args[0][2:], "-", "_"); status != exitError || !strings.Contains(stderr, key) {
			t.Errorf("%.40q: status %d: %s", args, status, stderr)
		}
	}
}

func TestVersionFlag(t *testing.T) {
	_, want, _ := partd(t, nil, "version")
	if status, got, _ := partd(t, nil, "--version"); status != exitDone || got != want {
		t.Errorf("--version = %d, %q; want %q", status, got, want)
	}
}
