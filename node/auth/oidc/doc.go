// Package oidc verifies the tokens of OpenID Connect providers, such as Kubernetes, and finds the
// role that trusts them. It also manages providers and roles, and signs users in to the console.
// docs/reference/sts.md describes the behaviour.
package oidc
