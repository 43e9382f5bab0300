// Package units parses numbers, durations, times, sizes, booleans and origins as people type them. All programs
// accept the same spellings, and refuse an ambiguous one instead of guessing.
package units

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// maxText limits the length of a value, in bytes.
const maxText = 64

var (
	sizeForm = regexp.MustCompile(`^(\d+(?:\.\d+)?) *(?i:b|bytes?|([kmgtp])(i?)b?)?$`)
	// In much of the world 1.024 is a thousand and twenty-four.
	thousands = regexp.MustCompile(`^[1-9]\d{0,2}\.\d{3}$`)
)

// ParseBytes accepts a number of bytes with an optional binary unit in any letter case:
// "4096", "64MiB", "1.5 GiB", "512Mi". It refuses "64MB" and "64M", which some tools read
// as powers of 1000 and others as powers of 1024.
func ParseBytes(text string) (int64, error) { return parseBytes(text, false) }

// ParseSIBytes is ParseBytes, but reads "64MB" and "64M" as powers of 1000, as mc and Kubernetes do.
func ParseSIBytes(text string) (int64, error) { return parseBytes(text, true) }

func parseBytes(text string, si bool) (int64, error) {
	m := sizeForm.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil || len(text) > maxText {
		return 0, fmt.Errorf("%.64q is not a size: use a number with B, KiB, MiB, GiB or TiB, such as 64MiB", text)
	}
	number, prefix, base, power := m[1], strings.ToUpper(m[2]), int64(1024), 0
	if prefix != "" {
		if m[3] == "" && !si {
			return 0, fmt.Errorf("%q has an ambiguous unit: write %s%siB", text, number, prefix)
		}
		if m[3] == "" {
			base = 1000
		}
		power = strings.Index("KMGTP", prefix) + 1
	}
	if thousands.MatchString(number) {
		return 0, fmt.Errorf("%q is ambiguous: write it without a thousands separator, or in a smaller unit", text)
	}
	n, _ := new(big.Rat).SetString(number) // sizeForm matched
	if power == 0 && !n.IsInt() {
		return 0, fmt.Errorf("%q is not a whole number of bytes: add a unit, such as MiB", text)
	}
	bytes := new(big.Int).Exp(big.NewInt(base), big.NewInt(int64(power)), nil)
	bytes.Mul(bytes, n.Num())
	if bytes.Quo(bytes, n.Denom()); !bytes.IsInt64() {
		return 0, fmt.Errorf("%q is too large", text)
	}
	return bytes.Int64(), nil
}

var perSecond = regexp.MustCompile(`(?i) */ *(s|sec|second)$`)

// ParseBandwidth is ParseBytes for bytes per second, with an optional "/s".
func ParseBandwidth(text string) (int64, error) {
	return ParseBytes(perSecond.ReplaceAllString(strings.TrimSpace(text), ""))
}

// ParseBool accepts true, yes, y, on, enabled and 1, and false, no, n, off, disabled and 0, in any letter case.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "y", "on", "enabled", "enable", "1":
		return true, nil
	case "false", "no", "n", "off", "disabled", "disable", "0":
		return false, nil
	}
	return false, fmt.Errorf("%.64q is not a boolean: use true or false", text)
}

// ParseSwitch is ParseBool with t and f, which Go's flags and MinIO's variables accept.
func ParseSwitch(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "t":
		return true, nil
	case "f":
		return false, nil
	}
	return ParseBool(text)
}
