// Package admin is the operator API of a node: what partctl, a health probe
// and a metrics scraper talk to, on a listener of its own.
//
// It keeps three things true. Where an operator chose a bearer token, nothing answers
// without it, except the routes below, which tell nothing of the cluster; guard.go says
// who may use a node that made its own token. "Not found" is a fact about
// the cluster (404) and "cannot know" an admission (503), never one for the other. And an
// answer reports what was seen, not what was hoped: an inspected chunk is ok only after
// every block of it was read and verified.
//
// The node implements Service; NewHandler serves it as JSON over HTTP; Client calls it.
// Every noun has a file: what the node does about it, what goes over the wire, and both
// ends of each call. The types may gain fields within /v1, and lose none. routes.go lists
// the routes, each with the role that it needs and what is audited of it. Open to all are
//
//	GET /                        the console, which then asks for a token
//	GET /livez                   200 while the process answers
//	GET /readyz                  200, or 503 with the reason
//	GET /v1/token-file           where this machine's programs find the token
//
// An error is {"code": …, "message": …}; errors.go has the codes.
package admin
