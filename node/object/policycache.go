package object

import (
	"reflect"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/node/auth/policy"
)

// maxParsedBytes limits the estimated memory of each policyCache. It is enough for 150 bucket policies in the
// worst case, where each has the maximum size and the content that needs the most memory when parsed.
const maxParsedBytes = 32 << 20

// policyCache caches parsed bucket policies, lifecycle rules or CORS rules. Parsing a document can take
// milliseconds, and every request to its bucket needs the result. The cache key is the whole document, so entries
// never need to be invalidated. The zero value is ready to use.
type policyCache[T any] struct{ parsed cache.Map[string, T] }

// get returns the parsed form of a document, from the cache if possible. If c is nil, it always calls parse.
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

// parsedSize estimates the memory that v uses, given the size in bytes of the document that it was parsed from.
func parsedSize(v any, document int) int {
	if p, ok := v.(policy.Policy); ok {
		return 2*document + p.Overhead()
	}
	if rules, ok := v.([]LifecycleRule); ok { // tags and text take no more than their XML
		return document + cap(rules)*int(reflect.TypeFor[LifecycleRule]().Size())
	}
	return 10 * document
}
