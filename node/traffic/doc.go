// Package traffic reports client requests. Tap streams single requests or summaries to observers,
// and Hour keeps the latencies of the last hour.
//
// An observer never delays a client. All buffers are limited, and dropped records are counted.
// Without observers, a Tap costs one atomic load per request.
//
// This package is importable only for compatibility. See docs/reference/go-api.md for the packages to use.
package traffic
