package monitoring

import (
	"bytes"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/test/testtier"
)

var update = flag.Bool("update", false, "regenerate the Grafana dashboards and the metrics reference")

const boardsDir = "../../deploy/grafana"

// board is one page of panels, as boards.yaml has it.
type board struct {
	Title  string
	Panels []struct {
		Title, Unit string
		Lines       map[string]string // legend: query
	}
}

func readBoards(t *testing.T) (boards []board) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(boardsDir, "boards.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&boards); err != nil {
		t.Fatal(err)
	}
	return boards
}

// name is that of a board's file, and its address in Grafana.
func (b board) name() string { return strings.ReplaceAll(strings.ToLower(b.Title), " ", "-") }

type object = map[string]any

// source is whichever Prometheus the reader chooses.
var source = object{"type": "prometheus", "uid": "${source}"}

// forGrafana is the board in Grafana's own form: two panels side by side.
func (b board) forGrafana() object {
	const width, height = 12, 8
	panels := make([]object, len(b.Panels))
	for i, p := range b.Panels {
		var targets []object
		for _, legend := range slices.Sorted(maps.Keys(p.Lines)) {
			targets = append(targets, object{
				"refId": string(rune('A' + len(targets))), "datasource": source, "expr": p.Lines[legend], "legendFormat": legend,
			})
		}
		panels[i] = object{
			"id": i + 1, "type": "timeseries", "title": p.Title, "datasource": source, "targets": targets,
			"gridPos":     object{"x": i % 2 * width, "y": i / 2 * height, "w": width, "h": height},
			"fieldConfig": object{"defaults": object{"unit": p.Unit}, "overrides": []object{}},
		}
	}
	return object{
		"title": b.Title, "uid": b.name(), "tags": []string{"partstore"}, "schemaVersion": 36, "editable": true,
		"refresh": "30s", "time": object{"from": "now-6h", "to": "now"}, "panels": panels,
		"templating": object{"list": []object{
			{"name": "source", "label": "Prometheus", "type": "datasource", "query": "prometheus"},
			{"name": "job", "label": "Cluster", "type": "query", "datasource": source, "refresh": 2, "query": "label_values(partstore_build_info, job)"},
		}},
	}
}

func TestTheBoardsAreWhatTheListSays(t *testing.T) {
	testtier.Gate(t)
	for _, b := range readBoards(t) {
		var want bytes.Buffer
		e := json.NewEncoder(&want)
		e.SetEscapeHTML(false)
		e.SetIndent("", "  ")
		if err := e.Encode(b.forGrafana()); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(boardsDir, b.name()+".json")
		if *update {
			if err := os.WriteFile(file, want.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want.Bytes()) {
			t.Errorf("%s is old: %v; scripts/go test ./tests/monitoring -update rewrites it", file, err)
		}
	}
}
