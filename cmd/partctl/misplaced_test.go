package main

import (
	"strings"
	"testing"
)

func TestUsageErrorsRepeatNoSecret(t *testing.T) {
	const secret = "Zk3q9XwT_b7Lm2Rv"
	for _, line := range []string{
		"key disable -S", "key disable --S", "key disable ---S", "key disable -hS", "key disable --S=x", "key list -oS", "key list -- -S",
		"key S", "user create ann S", "wait --timeout -S", "wait --timeout=-S", "-o json status -S",
	} {
		status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields(strings.Replace(line, "S", secret, 1))...)
		if status != 2 || strings.Contains(stdout+stderr, secret[2:10]) {
			t.Errorf("%s: exit status %d: %s%s", line, status, stdout, stderr)
		}
	}
	if _, _, stderr := partctl(t, newFakeCluster(), "status", "--token-flie"); !strings.Contains(stderr, "--token-flie") {
		t.Errorf("a misspelled flag is not named: %s", stderr)
	}
}

func TestUsageErrorsRepeatNoPassphrase(t *testing.T) {
	for _, secret := range []string{"correct-horse-battery", "password1", "minioadmin"} {
		for _, line := range []string{"key disable --", "key ", "wait --timeout --"} {
			status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields(line+secret)...)
			if status == 0 || strings.Contains(stdout+stderr, secret) {
				t.Errorf("%s: exit status %d: %s%s", line, status, stdout, stderr)
			}
		}
	}
}
