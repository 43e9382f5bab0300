package mix

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// MaxPart is the maximum size of one PUT.
const MaxPart = 5 << 30

// ParseSize reads a size such as "64KiB".
func ParseSize(s string) (int64, error) {
	n, err := units.ParseBytes(s)
	if err == nil && n >= 1<<60 { // sums of sizes must not overflow
		return 0, fmt.Errorf("size %q is too large", s)
	}
	return n, err
}

// groupedDigits matches a number with a comma as thousands separator, such as 1,024.
var groupedDigits = regexp.MustCompile(`(^|[-,\s])\d{1,3},0\d\d(\D|$)`)

// Sizes is a distribution of sizes, written SIZE[-SIZE][:WEIGHT],...
type Sizes []Span

// Span is a range of sizes from Least to Most.
type Span struct {
	Least, Most int64
	Weight      int
}

// ParseSizes reads a distribution such as "1KiB-64KiB:8,5MiB".
func ParseSizes(s string) (sizes Sizes, err error) {
	if groupedDigits.MatchString(s) {
		return nil, fmt.Errorf("sizes %q: a comma separates sizes; write numbers without thousands separators", s)
	}
	for item := range strings.SplitSeq(s, ",") {
		var span Span
		if item, span.Weight, err = cutWeight(item); err != nil {
			return nil, err
		}
		least, most, spans := strings.Cut(item, "-")
		if !spans {
			most = least
		}
		if span.Least, err = ParseSize(least); err != nil {
			return nil, err
		}
		if span.Most, err = ParseSize(most); err != nil {
			return nil, err
		}
		if span.Most < span.Least {
			return nil, fmt.Errorf("sizes %q: write the smaller size first", item)
		}
		sizes = append(sizes, span)
	}
	return sizes, nil
}

// UnmarshalYAML implements yaml.Unmarshaler.
func (s *Sizes) UnmarshalYAML(n *yaml.Node) (err error) {
	*s, err = ParseSizes(n.Value)
	return atLine(n, err)
}

// Pick chooses a random size. Sizes within a span are log-uniform, like those of real files.
func (s Sizes) Pick(rng *rand.Rand) int64 {
	span := Draw(rng, s, func(s Span) int { return s.Weight })
	least, most := float64(span.Least+1), float64(span.Most+2)
	return min(span.Most, int64(least*math.Pow(most/least, rng.Float64()))-1)
}

// Within reports whether s is not empty and all its sizes are between least and most.
func (s Sizes) Within(least, most int64) bool {
	return len(s) > 0 && !slices.ContainsFunc(s, func(s Span) bool { return s.Least < least || s.Most > most })
}

const maxWeight = 1_000_000

// cutWeight parses ITEM[:WEIGHT].
func cutWeight(s string) (item string, weight int, err error) {
	item, digits, weighted := strings.Cut(strings.TrimSpace(s), ":")
	if !weighted {
		return item, 1, nil
	}
	if weight, err = units.ParseInt[int](digits); err != nil || weight < 1 || weight > maxWeight {
		return "", 0, fmt.Errorf("weight %q: expected a whole number from 1 to %d", digits, maxWeight)
	}
	return item, weight, nil
}

// Draw picks an item with a probability proportional to its weight.
func Draw[T any](rng *rand.Rand, items []T, weight func(T) int) T {
	total := 0
	for _, item := range items {
		total += weight(item)
	}
	n := rng.IntN(total)
	for _, item := range items {
		if n -= weight(item); n < 0 {
			return item
		}
	}
	panic("weights do not add up")
}

func (s Sizes) String() string {
	var spans []string
	for _, span := range s {
		text := exactSize(span.Least)
		if span.Most > span.Least {
			text += "-" + exactSize(span.Most)
		}
		if span.Weight != 1 {
			text += ":" + strconv.Itoa(span.Weight)
		}
		spans = append(spans, text)
	}
	return strings.Join(spans, ",")
}

func exactSize(n int64) string {
	names := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for ; n > 0 && n%1024 == 0 && len(names) > 1; n /= 1024 {
		names = names[1:]
	}
	return strconv.FormatInt(n, 10) + names[0]
}
