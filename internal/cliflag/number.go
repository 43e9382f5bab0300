package cliflag

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/units"
)

// canonical has a function for each of pflag's types whose own parser would refuse or misread what people type. It returns
// the text that this parser needs.
var canonical = map[string]func(string) (string, error){
	"duration": printed(units.ParseDuration),
	"bool":     printed(units.ParseSwitch),
	"int":      printed(units.ParseInt[int]),
	"int64":    printed(units.ParseInt[int64]),
	"uint64":   printed(units.ParseInt[uint64]),
	"intSlice": eachItem(printed(units.ParseInt[int])),
	"float64":  printed(parseFloat),
}

func printed[T any](parse func(string) (T, error)) func(string) (string, error) {
	return func(text string) (string, error) {
		value, err := parse(text)
		return fmt.Sprint(value), err
	}
}

func eachItem(convert func(string) (string, error)) func(string) (string, error) {
	return func(text string) (_ string, err error) {
		items := strings.Split(text, ",")
		for i := 0; i < len(items) && err == nil; i++ {
			items[i], err = convert(items[i])
		}
		return strings.Join(items, ","), err
	}
}

// parseFloat also accepts a percentage.
func parseFloat(text string) (float64, error) {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return 0, fmt.Errorf("%.64q is not a number such as 0.02 or 2%%", text)
	}
	if percent {
		n /= 100
	}
	return n, nil
}
