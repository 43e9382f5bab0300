// Package words has the phrases that many messages share: counted nouns, and lists that are cut short.
package words

import (
	"fmt"
	"strings"
)

// Count returns "1 object" or "2 objects". The plural of the noun must end in s.
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// More stands for n items that a list omits.
func More[N int | int64](n N) string { return fmt.Sprintf("and %d more", n) }

// First joins at most limit items, and counts the others: "a, b and 3 more", or "a; b; and 3 more".
func First(items []string, limit int, separator string) string {
	return Some(items[:min(len(items), limit)], len(items), separator)
}

// Some is First for a caller that has only the first items of a total.
func Some(first []string, total int, separator string) string {
	text := strings.Join(first, separator)
	if total <= len(first) {
		return text
	}
	return text + strings.TrimPrefix(separator, ",") + More(total-len(first))
}
