package object

import (
	"github.com/partstore/partstore/internal/cache"
)

// maxParsedBytes limits the estimated memory of each cache of parsed settings. That is enough for
// 150 bucket policies of the largest size and the most wasteful form.
const maxParsedBytes = 32 << 20

// policyCache remembers what bucket policies, lifecycle rules or CORS rules say: parsing one takes up
// to milliseconds, and every request to its bucket needs it. The key is the whole document, so a
// changed one is another entry. The zero value is ready.
type policyCache[T any] struct{ parsed cache.Map[string, T] }

// get parses a document, unless it is cached. A nil cache has no entries.
func (c *policyCache[T]) get(document []byte, parse func([]byte) (T, error)) (T, error) {
	if c == nil {
		return parse(document)
	}
	if v, ok := cache.GetBytes(&c.parsed, document); ok {
		return v, nil
	}
	v, err := parse(document)
	if err == nil {
		c.parsed.Put(string(document), v, len(document)+parsedSize(v, len(document)), maxParsedBytes)
	}
	return v, err
}

// parsedSize estimates the memory of what was parsed from a document of so many bytes.
func parsedSize(v any, document int) int {
	if p, ok := v.(Policy); ok {
		return 2*document + p.Overhead()
	}
	return 10 * document
}
