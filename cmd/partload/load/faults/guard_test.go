package faults

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/faults/drive"
	"github.com/partstore/partstore/cmd/partload/load/processes"
)

func TestOnlyLabelledContainersOfTheProjectAreNodes(t *testing.T) {
	running := func(project, service, faults string) (k container) {
		k.State.Status = "running"
		k.Config.Labels = map[string]string{"com.docker.compose.project": project, "com.docker.compose.service": service, label: faults}
		return k
	}
	others := []container{running("ours", "database", ""), running("ours", "node1", "no"), running("theirs", "node2", labelNode)}
	if _, err := clusterOf("ours", others); err == nil || !strings.Contains(err.Error(), "partstore.faults=allowed") {
		t.Errorf("without a label: %v", err)
	}
	c, err := clusterOf("ours", append(others, running("ours", "node10", labelNode), running("ours", "node9", labelNode)))
	if err != nil || !slices.Equal(c.Nodes, []Node{{Name: "node9"}, {Name: "node10"}}) {
		t.Fatalf("got %+v, %v", c, err)
	}
	for _, f := range []Fault{{Do: Wipe, Nodes: []int{1}}, {Do: Kill, Role: Leader}} {
		if c.Check(t.Context(), Plan{Faults: []Fault{f}}) == nil {
			t.Errorf("%+v is possible with a store of another make", f)
		}
	}
}

func TestOnlyTheChaosFileAllowsFaults(t *testing.T) {
	for file, want := range map[string]bool{"docker-compose.yml": false, "docker-compose.three.yml": false, "docker-compose.chaos.yml": true} {
		if b, err := os.ReadFile("../../../../" + file); err != nil || strings.Contains(string(b), label) != want {
			t.Errorf("%s has the label: want %v (%v)", file, want, err)
		}
	}
}

func TestDirectoriesOfOthersAreLeftAlone(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "node1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), processes.Config{Dir: dir}, Plan{}); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("Start = %v", err)
	}
	if err := drive.Fill(dir, 0); err == nil || !strings.Contains(err.Error(), "shares its file system") {
		t.Errorf("Fill = %v", err)
	}
}
