package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testcli"
)

func TestUsageErrorsRepeatNoSecret(t *testing.T) {
	const secret = "Zk3q9XwT_b7Lm2Rv"
	placeholder := regexp.MustCompile(`\bS\b`)
	for _, line := range []string{
		"config check -S", "config check --S", "config check S", "config set cluster_secret -S",
		"config unset --config " + writeFile(t, "") + " S", "S --help", "help S",
		"server -S", "server --S", "server ---S", "mc admin user add a ann -S", "mc --S",
	} {
		status, stdout, stderr := partd(t, nil, strings.Fields(placeholder.ReplaceAllString(line, secret))...)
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

func TestUsageErrorsRepeatNoPassphrase(t *testing.T) {
	for _, secret := range []string{"correct-horse-battery", "password1", "minioadmin"} {
		for _, line := range []string{"config check ", "config set cluster_secret --", "server --", "mc admin user add a ann --"} {
			status, stdout, stderr := partd(t, nil, strings.Fields(line+secret)...)
			if status == 0 || strings.Contains(stdout+stderr, secret) {
				t.Errorf("%s: exit status %d: %s%s", line, status, stdout, stderr)
			}
		}
	}
}

func TestFlagsThatAreNoSecretsAreNamed(t *testing.T) {
	for command, flag := range map[string]string{"serve": "--data-dri", "server": "--interface", "mc": "--older-than"} {
		if _, _, stderr := partd(t, nil, command, flag); !strings.Contains(stderr, flag) {
			t.Errorf("%s %s: %s", command, flag, stderr)
		}
	}
}

func TestUnknownCommandsFailAndAreNamed(t *testing.T) {
	testcli.OtherProgramsKnow(t, commandTree())
	for line, says := range map[string]string{
		"lifecycle list --bucket a": `run "partctl lifecycle"`, "config list": `run "partctl config list"`, "start --help": `"start"`,
		"start": "systemctl start partstore", "run --data-dir data": `"partd serve"`,
	} {
		if status, _, stderr := partd(t, nil, strings.Fields(line)...); status != exitUsage || !strings.Contains(stderr, says) {
			t.Errorf("%s: exit status %d, want %q in: %s", line, status, says, stderr)
		}
	}
}

func TestEveryFlagExplainsABadValue(t *testing.T) {
	testcli.FlagsExplainBadValues(t, commandTree(), func(args []string) string {
		_, stdout, stderr := partd(t, nil, args...)
		return stdout + stderr
	})
}
