package main

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/test/testcli"
)

var update = flag.Bool("update", false, "rewrite the generated reference")

func commandTree() *cobra.Command {
	root := newRoot(&env{})
	cliflag.Extend(root, "/home/user")
	return root
}

func TestEveryCommandHasASummaryAndAnExample(t *testing.T) {
	if err := testcli.CheckHelp(commandTree); err != nil {
		t.Error(err)
	}
}

func TestReferenceIsCurrent(t *testing.T) {
	if err := testcli.CheckPage("../../docs/reference/partctl.md", testcli.Reference(commandTree()), *update); err != nil {
		t.Error(err)
	}
}

func TestHelpGroupsCommandsByTask(t *testing.T) {
	for _, cmd := range commandTree().Commands() {
		if cmd.GroupID == "" && cmd.Name() != "version" {
			t.Errorf("%s is in no section of the help", cmd.CommandPath())
		}
	}
	_, help, _ := partctl(t, newFakeCluster(), "--help")
	if !strings.Contains(help, everyday+":\n  status ") {
		t.Errorf("status is not the first command:\n%s", help)
	}
	first, advanced, _ := strings.Cut(help, "\nAdvanced commands:\n")
	advanced, _, _ = strings.Cut(advanced, "\n\n")
	for _, cmd := range commandTree().Commands() {
		described, mentioned := strings.Contains(first, cmd.Short), slices.Contains(strings.Fields(strings.ReplaceAll(advanced, ",", "")), cmd.Name())
		if want := cmd.GroupID == everyday; described != want || !want && !mentioned {
			t.Errorf("%s is not in its section of the help:\n%s", cmd.Name(), help)
		}
	}
	for name, want := range map[string]bool{
		"health": true, "status": true, "overview": false, "doctor": false, "node": true, "member": false, "cluster": false,
	} {
		if got := strings.Contains(first, "\n  "+name+" "); got != want {
			t.Errorf("%s is an everyday command: %t, want %t", name, got, want)
		}
	}
}

func TestHelpPointsToTheEverydayCommand(t *testing.T) {
	for name, want := range map[string]string{"status": "health", "overview": "health", "doctor": "health", "member": "node", "cluster": "node"} {
		if _, help, _ := partctl(t, newFakeCluster(), name, "--help"); !strings.Contains(help, `"partctl `+want+`"`) {
			t.Errorf("the help of %s does not point to %s:\n%s", name, want, help)
		}
	}
}

func TestGuessesGetASuggestion(t *testing.T) {
	for line, want := range map[string]string{
		"ls":                        `"partctl bucket list"?`,
		"ls --recursive photos":     `"partctl bucket list"?`,
		"backup /mnt/backup":        `"partctl backup create"?`,
		"s3 ls":                     `"partctl bucket list"?`,
		"rm photos/a":               "S3 client",
		"cp a photos":               "S3 client",
		"object rm photos a":        "S3 client",
		"mb photos":                 `"partctl bucket create"?`,
		"user add ann":              `"partctl user create"?`,
		"user add ann --policy all": `"partctl user create"?`,
		"admin user add ann":        `"partctl user create"?`,
		"member demote node1":       `mean "partctl node demote"?`,
		"admin info":                `"partctl health"?`,
		"users ls":                  `"partctl user list"?`,
		"bucket rm photos":          `"partctl bucket delete"?`,
		"node add":                  `"partctl node invite"?`,
		"node remove node2":         `"partctl node decommission"?`,
		"node lst":                  `"partctl node list"?`,
		"helth":                     `"partctl health"?`,
		"bukcet list":               `"partctl bucket list"?`,
		"drain node2":               `"partctl drive drain" or "partctl node drain"?`,
		"settings set zone a":       "partd config",
		"xyzzy":                     "--help\"\n",
	} {
		status, stdout, stderr := partctl(t, newFakeCluster(), strings.Fields(line)...)
		if status != 2 || stdout != "" || !strings.Contains(stderr, want) || line == "xyzzy" && strings.Contains(stderr, "Did you") {
			t.Errorf("partctl %s = %d, want 2 and %s:\n%s%s", line, status, want, stdout, stderr)
		}
	}
}
