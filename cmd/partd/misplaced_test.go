package main

import (
	"strings"
	"testing"
)

func TestUsageErrorsRepeatNoSecret(t *testing.T) {
	const secret = "Zk3q9XwT_b7Lm2Rv"
	for _, line := range []string{
		"config check -S", "config check --S", "config check S", "config set cluster_secret -S",
		"server -S", "server --S", "server ---S", "mc admin user add a ann -S", "mc --S",
	} {
		status, stdout, stderr := partd(t, nil, strings.Fields(strings.Replace(line, "S", secret, 1))...)
		if status == 0 || strings.Contains(stdout+stderr, secret[2:10]) {
			t.Errorf("%s: exit status %d: %s%s", line, status, stdout, stderr)
		}
	}
}

func TestLargeFilesAreRefused(t *testing.T) {
	large := writeFile(t, strings.Repeat("#", 4<<20+1))
	for _, name := range []string{"CONFIG", "CLUSTER_SECRET_FILE", "ADMIN_TOKENS_FILE"} {
		status, stdout, stderr := partd(t, []string{"PARTSTORE_" + name + "=" + large}, "config", "check", "--data-dir", t.TempDir())
		if status == 0 || !strings.Contains(stdout+stderr, "limit of 4 MiB") {
			t.Errorf("%s: exit status %d: %.300s", name, status, stderr)
		}
	}
}
