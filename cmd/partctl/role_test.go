package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
)

func testProvidersAndRoles(n realNode) {
	public, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		n.t.Fatal(err)
	}
	keys := fmt.Sprintf(`{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": %q}]}`, base64.RawURLEncoding.EncodeToString(public))
	const provider = "provider put sso --issuer https://sso.invalid --audience partstore"
	n.want(0, "Created provider sso.", provider+" --merge --jwks", n.file(keys))
	n.want(0, "already has these settings", provider+" --jwks", n.file("\uFEFF"+keys+"\r\n"))
	n.want(0, "keys static", "provider show sso")
	n.want(0, "revoked its sessions", provider+" --audience wiki --claim email --issuer-ca-file /ca.crt --issuer-token-file /token --jwks-url https://keys.invalid")
	n.want(0, "audiences partstore wiki claims email keys https://keys.invalid allow_http no ca_file /ca.crt token_file /token", "provider show sso")
	n.want(0, "revoked its sessions", provider+" --client-id console --client-secret-file /sso-client-secret --scope groups")
	n.want(0, "client_id console client_secret_file /sso-client-secret scopes groups redirect_uri none: set console_url", "provider show sso")
	n.want(0, "already has these settings", provider+" --merge")
	n.want(1, "has the issuer", "provider put sso --issuer https://other.invalid --merge")
	n.want(0, "ends the console's sign-in", provider)
	n.want(0, "repeat the command with --audience partstore", "provider put sso --issuer https://sso.invalid --client-id console")
	n.must(provider + " --merge")
	n.want(0, "client_id console", "provider show sso")
	n.want(1, "need client_id", provider+" --scope groups")
	n.want(2, "required", "provider put sso --issuer https://sso.invalid")
	n.want(2, "--issuer-ca-file is empty", provider+" --issuer-ca-file", "")
	n.want(2, "not valid JSON", provider+" --jwks", n.file("keys:"))
	n.want(1, "no usable signing key", provider+" --jwks", n.file(`{"keys": []}`))
	n.want(1, "must use HTTPS", "provider put plain --issuer http://sso.invalid --audience partstore")
	n.want(1, `"sso"`, "provider put twin --issuer https://sso.invalid --audience partstore")
	n.want(0, "Created provider twin.", "provider put twin --issuer https://sso.invalid --audience partstore --internal-url https://twin.invalid")
	n.want(0, "internal_url https://twin.invalid", "provider show twin")
	n.must("provider delete twin --yes")
	n.want(1, "absent", "provider show absent")

	const role = "role put web --provider sso --policy readonly"
	n.want(0, "Created role web. AWS_ROLE_ARN=arn:aws:iam::000000000000:role/web", role+" --trust sub=* --trust groups=cn=a,dc=b --max-duration 2h")
	n.want(0, `trust rule 1 groups="cn=a,dc=b" and sub="*" policies readonly groups - max_duration 2h0m0s`, "role show web")
	n.must("user disable web")
	n.want(0, "revoked its sessions", role+" --trust-file", n.file(`[{"sub": "a", "verified": true}, {"sub": "b"}]`))
	n.want(0, `trust rule 1 sub="a" and verified="true" trust rule 2 sub="b"`, "role show web")
	n.want(0, "web sso readonly - yes", "role list")
	n.want(0, `"max_duration_seconds": 3600`, "role list -o json")
	n.want(0, `"roles": [ "web" ]`, "provider list -o json")
	n.want(2, "either --trust or --trust-file", role)
	n.want(2, "either --trust or --trust-file", role+" --trust sub=a --trust-file", n.file("[]"))
	n.want(2, "CLAIM=PATTERN", role+" --trust alice")
	n.want(2, "twice", role+" --trust sub=a --trust sub=b")
	n.want(2, "twice", role+" --trust-file", n.file(`[{"sub": "a", "sub": "*"}]`))
	n.want(2, "list of rules", role+" --trust-file", n.file(`{"sub": "a"}`))
	n.want(2, "list of rules", role+" --trust-file", n.file(`[{"sub": ["a", "b"]}]`))
	n.want(2, "--max-duration", role+" --trust sub=a --max-duration 0s")
	n.want(1, "must not be empty", role+" --trust sub=")
	n.want(1, "is empty", role+" --trust-file", n.file(`[{}]`))
	n.want(1, "15m to 12h", role+" --trust sub=a --max-duration 13h")
	n.want(1, "absent", role+" --trust sub=a --policy absent")
	n.want(1, "absent", "role put web --provider absent --trust sub=a")
	n.want(1, "role", "key create web")

	n.want(1, "delete the roles that trust it first", "provider delete sso --yes")
	n.want(0, "Nothing was done", "role delete web")
	n.must("role delete web --yes")
	n.want(1, "no such role", "role delete web --yes")
	n.must("provider delete sso --yes")
	n.want(0, `"providers": []`, "provider list -o json")
}
