// Package policy parses and evaluates the bucket policies of both APIs, identity policies, key scopes
// and session policies. It knows nothing of HTTP or the registry: object.Judge combines the results
// of these policies with ownership and ACLs.
package policy
