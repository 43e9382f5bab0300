package oidc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

const maxClaimName = 128

func invalid(format string, args ...any) error { return iam.InvalidError(fmt.Sprintf(format, args...)) }

// BuildProvider validates the settings of a provider and returns the row to store. It sorts lists
// and compacts the key set, so that neither order nor spacing counts as a change.
func BuildProvider(p metadata.Provider) (metadata.Provider, error) {
	if err := iam.CheckName("provider", p.Name); err != nil {
		return metadata.Provider{}, err
	}
	p.Audiences = slices.Compact(slices.Sorted(slices.Values(p.Audiences)))
	p.Claims = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(p.Claims))), func(name string) bool { return name == subjectClaim })
	p.Scopes = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(p.Scopes))), func(s string) bool { return slices.Contains(baseScopes, s) })
	if len(p.JWKS) > 0 {
		var compact bytes.Buffer
		if err := json.Compact(&compact, p.JWKS); err != nil {
			return metadata.Provider{}, invalid("jwks is not valid JSON")
		}
		p.JWKS = compact.Bytes()
	}
	for _, check := range []func(*metadata.Provider) error{(*metadata.Provider).Validate, checkTokenSettings, checkInternalURL, checkKeySource, checkClient} {
		if err := check(&p); err != nil {
			return metadata.Provider{}, err
		}
	}
	return p, nil
}

func checkTokenSettings(p *metadata.Provider) error {
	if err := checkURL(p.Issuer, p.AllowHTTP); err != nil {
		return invalid("the issuer %v", err)
	}
	if strings.Contains(p.Issuer, "?") || strings.HasSuffix(p.Issuer, discoveryPath) {
		return invalid("the issuer must be the iss claim of the tokens, without a query or %s", discoveryPath)
	}
	for _, audience := range p.Audiences {
		if !printable(audience) {
			return invalid("invalid audience %.100q: it %s", audience, printableRule)
		}
	}
	for _, name := range p.Claims {
		if err := checkClaimName(name); err != nil {
			return err
		}
		if strings.ContainsAny(name, "/,${}") {
			return invalid("the claim %q cannot be a policy variable, because its name contains /, $, a comma or a brace; use dots for nested claims", name)
		}
	}
	return nil
}

func checkKeySource(p *metadata.Provider) error {
	if len(p.JWKS) > 0 {
		if p.JWKSURL != "" || p.CAFile != "" || p.TokenFile != "" {
			return invalid("jwks cannot be combined with jwks_url, ca_file or token_file, because static keys are not fetched")
		}
		return checkStaticKeys(p.JWKS)
	}
	if p.JWKSURL != "" {
		if err := checkURL(p.JWKSURL, p.AllowHTTP); err != nil {
			return invalid("jwks_url %v", err)
		}
	}
	for _, file := range []string{p.CAFile, p.TokenFile} {
		if file != "" && (!path.IsAbs(file) || !printable(file)) {
			return invalid("ca_file and token_file must be absolute paths on the nodes, not %.100q", file)
		}
	}
	if p.TokenFile != "" && !strings.HasPrefix(tokenOrigin(*p), "https:") {
		return invalid("token_file needs HTTPS, because the token is a secret")
	}
	return nil
}

// secretFileName limits client_secret_file, so that the setting cannot be used to send another file of
// the node, such as its key-encryption key, to a server.
var secretFileName = regexp.MustCompile(`^/.*client[-_]secret$`)

// scopeName is a scope-token of RFC 6749, without the comma, which is almost always a mistaken list.
var scopeName = regexp.MustCompile(`^[!#-+\--\[\]-~]+$`)

func checkClient(p *metadata.Provider) error {
	switch {
	case p.ClientID == "" && (p.ClientSecretFile != "" || len(p.Scopes) > 0):
		return invalid("client_secret_file and scopes need client_id")
	case p.ClientID == "":
		return nil
	case !printable(p.ClientID):
		return invalid("client_id %s", printableRule)
	case len(p.JWKS) > 0:
		return invalid("client_id cannot be combined with jwks, because signing in needs a provider that the nodes can reach")
	case p.ClientSecretFile != "" && (!secretFileName.MatchString(p.ClientSecretFile) || !printable(p.ClientSecretFile)):
		// The value is not repeated, because it may be the secret itself.
		return invalid("client_secret_file must be an absolute path on the nodes that ends in client-secret, such as /etc/partstore/sso-client-secret")
	}
	for _, scope := range p.Scopes {
		if !scopeName.MatchString(scope) {
			return invalid("invalid scope %.100q: give each scope separately, in ASCII without spaces, commas, quotes or backslashes", scope)
		}
	}
	return nil
}

func checkStaticKeys(document []byte) error {
	switch keys, secret, err := parseKeys(document); {
	case err != nil:
		return invalid("invalid jwks: %v", err)
	case secret:
		return invalid("jwks contains a private or symmetric key; use only the provider's public keys")
	case len(keys) == 0:
		return invalid("jwks contains no usable signing key; use RSA (%d to %d bits), ECDSA or Ed25519", minRSABits, maxRSABits)
	}
	return nil
}

func checkClaimName(name string) error {
	if len(name) > maxClaimName || !printable(name) {
		return invalid("invalid claim name %.100q: it can have at most %d bytes, and %s", name, maxClaimName, printableRule)
	}
	return nil
}

const printableRule = "must not be empty, contain control characters, or start or end with a space"

// printable reports whether s follows printableRule. Text that does not is almost always a mistake
// that would never match a token.
func printable(s string) bool {
	return s != "" && utf8.ValidString(s) && strings.TrimSpace(s) == s && !strings.ContainsFunc(s, func(r rune) bool { return unicode.IsControl(r) || r == '\uFEFF' })
}
