package faults

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/units"
)

// longest is the maximum for every duration in a plan.
const longest = 7 * 24 * time.Hour

// ReadPlan reads a plan file. An error names the line.
func ReadPlan(path string) (Plan, error) {
	text, err := textfile.ReadBytes(path, textfile.MaxMiB)
	if err != nil {
		return Plan{}, err
	}
	if err := yaml.Unmarshal(text, new(yaml.Node)); err != nil {
		return Plan{}, fmt.Errorf("plan %s: %w", path, textfile.ExplainYAML(string(text), err))
	}
	p, err := parsePlan(bytes.NewReader(text))
	if err != nil {
		return Plan{}, fmt.Errorf("plan %s: %w", path, err)
	}
	return p, nil
}

var errNoFaults = errors.New("no faults; write a list such as faults: [{at: 30s, do: kill, node: leader, for: 20s}]")

func parsePlan(r io.Reader) (p Plan, err error) {
	var doc, list yaml.Node
	decoder := yaml.NewDecoder(r)
	switch err := decoder.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return p, errNoFaults
	case err != nil:
		return p, err
	case !errors.Is(decoder.Decode(new(yaml.Node)), io.EOF):
		return p, errors.New("more than one document")
	}
	err = fields{
		"settle": duration(&p.Settle),
		"faults": func(n *yaml.Node) error { list = *n; return nil },
	}.read(doc.Content[0])
	if err != nil {
		return p, err
	}
	if list.Kind != yaml.SequenceNode || len(list.Content) == 0 {
		return p, errNoFaults
	}
	for _, n := range list.Content {
		var f Fault
		known := fields{
			"at": duration(&f.At), "for": duration(&f.For), "do": word(&f.Do), "to": word(&f.To),
			"node": f.readNodes, "percent": f.readPercent,
		}
		if err := known.read(n, "at", "do"); err != nil {
			return p, err
		}
		if err := f.validate(p.Faults); err != nil {
			return p, fmt.Errorf("line %d: %w", n.Line, err)
		}
		p.Faults = append(p.Faults, f)
	}
	return p, nil
}

// fields maps each allowed key of a YAML mapping to the function that parses its value.
type fields map[string]func(*yaml.Node) error

func (known fields) read(n *yaml.Node, required ...string) error {
	names := slices.Sorted(maps.Keys(known))
	if n.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: expected the keys %v", n.Line, names)
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		key, line := pair[0].Value, pair[0].Line
		switch {
		case known[key] == nil:
			return fmt.Errorf("line %d: %q is not one of %v", line, key, names)
		case seen[key]:
			return fmt.Errorf("line %d: %s appears twice", line, key)
		case pair[1].Kind == yaml.AliasNode:
			return fmt.Errorf("line %d: %s: write the value, not an alias", line, key)
		}
		seen[key] = true
		if err := known[key](pair[1]); err != nil {
			return fmt.Errorf("line %d: %s: %w", line, key, err)
		}
	}
	for _, key := range required {
		if !seen[key] {
			return fmt.Errorf("line %d: %s is missing", n.Line, key)
		}
	}
	return nil
}

func duration(d *time.Duration) func(*yaml.Node) error {
	return func(n *yaml.Node) (err error) {
		if *d, err = units.ParseDuration(n.Value); err != nil || *d < 0 || *d > longest {
			return fmt.Errorf("%q is not a duration of at most a week, such as 30s or 2m30s", n.Value)
		}
		return nil
	}
}

func word[T ~string](w *T) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		if *w = T(n.Value); *w == "" {
			return errors.New("expected one word")
		}
		return nil
	}
}

func (f *Fault) readPercent(n *yaml.Node) (err error) {
	if f.Percent, err = units.ParseInt[int](n.Value); err != nil || f.Percent < 1 || f.Percent > 100 {
		return fmt.Errorf("%q is not a number from 1 to 100", n.Value)
	}
	return nil
}

func (f *Fault) readNodes(n *yaml.Node) error {
	if role := Role(n.Value); role == Leader || role == Follower || role == Each {
		f.Role = role
		return nil
	}
	items := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		items = n.Content
	}
	for _, item := range items {
		node, err := units.ParseInt[int](item.Value)
		if err != nil || node < 1 || slices.Contains(f.Nodes, node) {
			return fmt.Errorf("%q: expected a number from 1, a list of different numbers, leader, follower or each", item.Value)
		}
		f.Nodes = append(f.Nodes, node)
	}
	return nil
}
