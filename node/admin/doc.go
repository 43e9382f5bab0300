// Package admin has the types, the routes and the client of the admin API.
//
// This package is meant for use in other modules. See docs/reference/go-api.md.
// To manage a cluster, call NewClient and use the methods of Client. A route without a method is called through its
// Endpoint, as in ListKMSKeys.Call.
//
// Invariants:
//
//   - An endpoint refuses a request with an unknown or repeated parameter before it does anything.
//     One that changes nothing ignores unknown query parameters, and names them in a header.
//   - 404 means that something does not exist in the cluster, and 503 that the node cannot tell.
//   - Responses report verified state. For example, an inspected chunk is ok only after all its
//     blocks were read and verified.
//
// Each route is declared once, as an Endpoint in the file of its resource. A node binds it with Endpoint.Handle,
// Client calls it, and the web console offers it if it names a permission. Within /v1, types may gain fields but
// never lose them.
//
// An error is {"code": …, "message": …}; errors.go lists the codes.
package admin
