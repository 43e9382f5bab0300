package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// With any other directory, the unit would bootstrap a second cluster after the join.
func TestTheJoinCommandNamesTheDirectoryOfTheUnit(t *testing.T) {
	settings, err := os.ReadFile("../../deploy/systemd/partstore.yaml")
	if err != nil {
		t.Fatal(err)
	}
	dir := regexp.MustCompile(`(?m)^data_dir: (.+)$`).FindStringSubmatch(string(settings))
	_, out, _ := partctl(t, newFakeCluster(), "node", "invite")
	if command, _, _ := strings.Cut(out, "\n"); dir == nil || !strings.HasSuffix(command, " --data-dir "+dir[1]) {
		t.Errorf("the unit uses %q, and the command is %q", dir, command)
	}
}
