package units

import (
	"errors"
	"fmt"
	"strings"
)

// ParseByteLimit accepts a size as ParseBytes does, or "none", for which it returns 0.
func ParseByteLimit(text string) (int64, error) { return parseLimit(text, ParseBytes) }

// ParseCountLimit accepts a whole number, or "none", for which it returns 0.
func ParseCountLimit(text string) (int64, error) {
	return parseLimit(text, func(text string) (int64, error) {
		n, err := ParseInt[int64](text)
		if err != nil || n < 0 {
			return 0, fmt.Errorf("%.64q is not a count: use digits only, such as 1000000", text)
		}
		return n, nil
	})
}

// errZeroLimit exists because some tools read 0 as no limit, and others as nothing allowed.
var errZeroLimit = errors.New(`a limit of 0 is ambiguous: write "none" for no limit, or 1 for the smallest`)

func parseLimit(text string, parse func(string) (int64, error)) (int64, error) {
	if strings.EqualFold(strings.TrimSpace(text), "none") {
		return 0, nil
	}
	n, err := parse(text)
	if err == nil && n == 0 {
		err = errZeroLimit
	}
	return n, err
}
