// Package traffic reports client requests. Tap streams single requests or summaries to observers,
// and Hour keeps the latencies of the last hour.
//
// An observer never delays a client. All buffers are limited, and dropped records are counted.
// Without observers, a Tap costs one atomic load per request.
package traffic
