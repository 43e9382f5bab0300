package mix

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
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
		if err := checkWeights(&doc); err != nil {
			return err
		}
	}
}

var (
	thousands   = regexp.MustCompile(`^\d+\.\d{3}$`) // the decoder reads 1.000 as 1
	leadingZero = regexp.MustCompile(`^0+[1-9]\d+$`) // and 010 as 8
)

// Count is a whole number in a workload file.
type Count int

// UnmarshalYAML implements yaml.Unmarshaler. It also accepts a whole number that YAML reads as a fraction, such as 1e4.
func (c *Count) UnmarshalYAML(n *yaml.Node) error {
	text := n.Value
	var number float64
	if n.Tag == "!!float" && strings.ContainsAny(text, ".eE") && !thousands.MatchString(text) && n.Decode(&number) == nil {
		text = strconv.FormatFloat(number, 'f', -1, 64)
	}
	count, err := units.ParseInt[int](text)
	*c = Count(count)
	return atLine(n, err)
}

// checkWeights refuses weights that are empty, or that the decoder would read as octal.
func checkWeights(n *yaml.Node) error {
	for i, child := range n.Content {
		switch isWeight := n.Kind == yaml.MappingNode && i%2 == 1 && n.Content[i-1].Value == "weight"; {
		case isWeight && child.Tag == "!!null":
			return atLine(child, errors.New("weight needs a value"))
		case isWeight && leadingZero.MatchString(child.Value):
			return atLine(child, fmt.Errorf("weight %s: expected a number without leading zeros", child.Value))
		}
		if err := checkWeights(child); err != nil {
			return err
		}
	}
	return nil
}
