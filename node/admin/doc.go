// Package admin implements the admin API, which partctl, health probes and metrics scrapers use. It
// has its own listener.
//
// This package is meant for use in other modules. See docs/reference/go-api.md.
// To manage a cluster, call NewClient and use the methods of Client. The rest of this comment describes the server.
//
// Invariants:
//
//   - If a bearer token is configured, every route requires it except those listed below, which
//     reveal nothing about the cluster. guard.go defines access to a node that generated its own
//     token.
//   - An endpoint refuses a request with an unknown or repeated parameter before it does anything.
//     One that changes nothing ignores unknown query parameters, and names them in a header.
//   - 404 means that something does not exist in the cluster, and 503 that the node cannot tell.
//   - Responses report verified state. For example, an inspected chunk is ok only after all its
//     blocks were read and verified.
//
// Each route is declared once, as an Endpoint in the file of its resource. NewHandler serves the
// endpoints, Client calls them, and the web console offers those that name a permission. The node
// passes the functions of new routes in Config.Endpoints; services.go binds the older service
// interfaces. Within /v1, types may gain fields but never lose them. These routes are public:
//
//	GET /                        the status page, which then asks for a token
//	GET /livez                   200 while the process responds
//	GET /readyz                  200, or 503 with the reason
//	GET /readyz?check=rebuild    the same, but also 503 until a lost volume is rebuilt
//	GET /v1/token-file           the path of the token for local programs
//
// An error is {"code": …, "message": …}; errors.go lists the codes.
package admin
