// Package yamlkeys finds repeated keys in a YAML document.
package yamlkeys

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// Check returns the first repeated key. Call it before decoding, which describes every pair of equal keys, and so
// needs quadratic memory.
func Check(n *yaml.Node) error {
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			if first, repeated := lines[child.Value]; repeated {
				return fmt.Errorf("line %d: mapping key %.100q already defined at line %d", child.Line, child.Value, first)
			}
			lines[child.Value] = child.Line
		}
		if err := Check(child); err != nil {
			return err
		}
	}
	return nil
}
