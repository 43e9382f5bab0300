package main

import (
	"strings"
	"testing"
)

func TestARemovedCommandNamesItsReplacement(t *testing.T) {
	for line, replacement := range map[string]string{
		"store": "drive", "store list": "drive list", "key reseal": "key re-encrypt", "raft transfer node2": "registry transfer",
		"repair hurry": "repair full-speed", "repair yield --help": "repair low-priority", "member unwish a": "member reset",
		"member leave": "member remove", "member promote a": "node promote", "member demote a": "node demote",
		"member replace a b --yes": "node replace", "mb a": "bucket create",
	} {
		status, _, stderr := partctl(t, newFakeCluster(), strings.Fields(line)...)
		if status != 2 || !strings.Contains(stderr, `Did you mean "partctl `+replacement+`"?`) {
			t.Errorf("%s: exit status %d, want %q in: %s", line, status, replacement, stderr)
		}
	}
}
