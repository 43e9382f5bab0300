// Package server serves the admin API, which partctl, health probes and metrics scrapers use. It has its own listener.
// Package admin declares the routes, and package operator binds them to the node.
//
// Invariants:
//
//   - If a bearer token is configured, every route requires it except those listed below, which
//     reveal nothing about the cluster. guard.go defines access to a node that generated its own
//     token.
//   - A route's declaration alone decides its role and its audit record.
//
// These routes are public:
//
//	GET /                        the status page, which then asks for a token
//	GET /livez                   200 while the process responds
//	GET /readyz                  200, or 503 with the reason
//	GET /readyz?check=rebuild    the same, but also 503 until a lost volume is rebuilt
//	GET /v1/token-file           the path of the token for local programs
package server
