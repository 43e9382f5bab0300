package mix

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

// weigh turns the weights of the steps into whole numbers with the same proportions.
func (m *Mix) weigh() error {
	shares, whole := make([]float64, len(m.Steps)), true
	for i, s := range m.Steps {
		if shares[i] = 1; s.Share != nil {
			shares[i] = *s.Share
		}
		if !(shares[i] >= 0 && shares[i] <= maxWeight) {
			return fmt.Errorf("step %d: weight %g: expected 0 to %d", i+1, shares[i], maxWeight)
		}
		whole = whole && shares[i] == math.Trunc(shares[i])
	}
	largest := slices.Max(shares)
	if largest == 0 {
		return errors.New("mix: every step has weight 0, so nothing would run")
	}
	for i, share := range shares {
		if !whole && share > 0 {
			share = max(1, math.Round(share/largest*maxWeight))
		}
		m.Steps[i].Weight = int(share)
	}
	return nil
}

// checkMisreads refuses what the YAML decoder would silently drop or change.
func checkMisreads(file []byte) error {
	d := yaml.NewDecoder(bytes.NewReader(file))
	for first := true; ; first = false {
		var doc yaml.Node
		switch err := d.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case !first && doc.Content[0].Tag != "!!null":
			return atLine(&doc, errors.New("a workload file holds one YAML document; put each mix in its own file"))
		}
		if err := checkCounts(&doc); err != nil {
			return err
		}
	}
}

// misreadCount matches 1.000, which the decoder reads as 1, and 010, which it reads as 8.
var misreadCount = regexp.MustCompile(`^(\d+\.\d{3}|0+[1-9]\d+)$`)

// checkCounts refuses counts that are not whole numbers, which the decoder would truncate, and empty weights.
func checkCounts(n *yaml.Node) error {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 1 {
			var number float64
			key := n.Content[i-1].Value
			if key == "weight" && child.Tag == "!!null" {
				return atLine(child, errors.New("weight needs a value"))
			}
			if slices.Contains([]string{"clients", "count", "preload", "parallel", "page"}, key) && child.Decode(&number) == nil &&
				(number != math.Trunc(number) || misreadCount.MatchString(child.Value)) {
				return atLine(child, fmt.Errorf("%s %s: expected a whole number without separators or leading zeros", key, child.Value))
			}
		}
		if err := checkCounts(child); err != nil {
			return err
		}
	}
	return nil
}
