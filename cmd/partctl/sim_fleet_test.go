package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partctl/internal/fleetsim"
)

func TestSimShowsWhatEventsCost(t *testing.T) {
	status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields("sim --nodes 4 --drives 2 --capacity 4TiB --stored 2TiB --event fail-drive --event add-node:2x8TiB -o json")...)
	var r fleetsim.Result
	if err := json.Unmarshal([]byte(stdout), &r); status != 0 || err != nil || len(r.Outcomes) != 2 {
		t.Fatalf("status %d, %v\n%s%s", status, err, stdout, stderr)
	}
	const tebibyte = 1 << 40
	if failed := r.Outcomes[0]; failed.MovedBytes < 9*tebibyte/5 || failed.MovedBytes > 5*tebibyte/2 || failed.After.Drives != 7 {
		t.Errorf("the loss of a drive with 2 TiB: %+v", failed)
	}
	if grown := r.Outcomes[1].After; grown.Drives != 9 || grown.FreeBytes <= r.Start.FreeBytes {
		t.Errorf("with a new node: %+v; at first: %+v", grown, r.Start)
	}
}

func TestSimRefusesWhatItCannotSimulate(t *testing.T) {
	for args, want := range map[string]string{
		"--event explode":                   "unknown event",
		"--event outage":                    "needs a duration",
		"--event fill --groups 64":          "--groups cannot be used",
		"--years 100":                       "number of years",
		"--event fill --nodes 10000":        "at most 2000 drives",
		"--event fill --stored 17TiB":       "must not exceed its capacity",
		"--years 1 --drives 1 --scheme 4+2": "at least 6 drives",
	} {
		if status, _, stderr := partctl(t, newFakeCluster(), append([]string{"sim"}, strings.Fields(args)...)...); status != 2 || !strings.Contains(stderr, want) {
			t.Errorf("partctl sim %s = %d, %q; want 2 and %q", args, status, stderr, want)
		}
	}
}

func TestSimSaysWhenAClusterDoesNotRecover(t *testing.T) {
	for args, want := range map[string]string{
		"--nodes 3 --drives 2 --event fail-node":               "until replaced",
		"--nodes 3 --drives 2 --event fill --event fail-drive": "until replaced",
		"--nodes 1 --drives 6 --event fail-node":               "DATA LOST in 32 groups",
	} {
		if status, stdout, stderr := partctl(t, newFakeCluster(), append([]string{"sim"}, strings.Fields(args)...)...); status != 0 || !strings.Contains(stdout, want) {
			t.Errorf("partctl sim %s = %d, want %q in:\n%s%s", args, status, want, stdout, stderr)
		}
	}
}
