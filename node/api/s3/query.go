package s3

import (
	"net/url"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/object"
)

// maxParams limits the parameters of one request. No operation has this many.
const maxParams = 64

// query is the parameters of a request, decoded.
type query map[string]string

// parseQuery reads a raw query. A key given twice is refused, because two readers might
// pick different values. Only the values of eventsParameter are joined, with commas.
func parseQuery(rawQuery string) (query, error) {
	if strings.Count(rawQuery, "&") >= maxParams {
		return nil, object.Refuse(signature.InvalidArgument, "The request has more than %d query parameters", maxParams)
	}
	q := query{}
	for raw := range strings.SplitSeq(rawQuery, "&") {
		if raw == "" {
			continue
		}
		rawKey, rawValue, _ := strings.Cut(raw, "=")
		key, err1 := url.QueryUnescape(rawKey)
		value, err2 := url.QueryUnescape(rawValue)
		if err1 != nil || err2 != nil {
			return nil, errInvalidURI
		}
		if key == eventsParameter && q.has(key) {
			value = q[key] + "," + value
		} else if q.has(key) {
			return nil, object.Refuse(signature.InvalidArgument, "The parameter %q is given more than once", key)
		}
		q[key] = value
	}
	return q, nil
}

func (q query) has(key string) bool {
	_, ok := q[key]
	return ok
}

// number reads a decimal parameter, def if it is absent or empty. The result is capped at most.
func (q query) number(key string, def, most int) (int, error) {
	if q[key] == "" {
		return def, nil
	}
	n, err := strconv.ParseUint(q[key], 10, 31)
	if err != nil {
		return 0, object.Refuse(signature.InvalidArgument, "Argument %s must be an integer between 0 and 2147483647", key)
	}
	return min(int(n), most), nil
}
