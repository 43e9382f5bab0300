package units

import (
	"fmt"
	"math/big"
	"regexp"
	"strings"
)

// Integer is a type that ParseInt can return.
type Integer interface {
	int | int32 | int64 | uint64
}

var (
	decimalForm     = regexp.MustCompile(`^[+-]?\d+(_\d+)*$`)
	hexadecimalForm = regexp.MustCompile(`^0[xX][[:xdigit:]]+$`)
)

// ParseInt accepts a whole number: "1000", "1_000" or "0x3e8". A leading zero does not make it octal. It refuses "1,000" and
// "1.000", which are a thousand in some countries and one in others.
func ParseInt[T Integer](text string) (T, error) {
	digits, n := strings.TrimSpace(text), new(big.Int)
	switch {
	case len(digits) <= maxText && decimalForm.MatchString(digits):
		n.SetString(strings.ReplaceAll(digits, "_", ""), 10)
	case len(digits) <= maxText && hexadecimalForm.MatchString(digits):
		n.SetString(digits[len("0x"):], 16)
	default:
		return 0, fmt.Errorf("%.64q is not a whole number: use digits only, such as 1000", text)
	}
	parsed := T(n.Uint64())
	if n.IsInt64() {
		parsed = T(n.Int64())
	}
	switch {
	case fmt.Sprint(parsed) == n.String():
		return parsed, nil
	case n.Sign() < 0:
		return 0, fmt.Errorf("%q is too small", text)
	}
	return 0, fmt.Errorf("%q is too large", text)
}
