package manual

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	newKeyID     = regexp.MustCompile(`(?m)^access_key_id +(\S+)`)
	newKeySecret = regexp.MustCompile(`(?m)^secret_access_key +(\S+)`)
)

// newKeyIn returns the access key that partctl printed.
func (m *machine) newKeyIn(output string) (id, secret string) {
	m.t.Helper()
	return m.find(newKeyID, output), m.find(newKeySecret, output)
}

// signedAs returns the curl flags that sign an S3 request.
func signedAs(id, secret string) string {
	return fmt.Sprintf("--aws-sigv4 aws:amz:us-east-1:s3 --user '%s:%s'", id, secret)
}

// wantStatus sends a request such as "GET /bucket/key" to the machine's S3 port.
func (m *machine) wantStatus(want int, request, flags string) {
	m.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	if method == "PUT" && !strings.Contains(flags, "--data") {
		flags += " --data-binary data"
	}
	got := m.run(fmt.Sprintf("curl -s -o /dev/null -w '%%{http_code}' -X %s %s 'http://127.0.0.1:9000%s'", method, flags, target))
	if got != fmt.Sprint(want) {
		m.t.Errorf("%s %s: status %s, want %d", request, flags, got, want)
	}
}

func TestKeysUsersAndPolicies(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	need(t, "jq")
	m := cluster(t, 1, 0, "trusted_proxies: [127.0.0.2]")[0] // stands in for a proxy that terminates TLS
	id, secret := m.keyInShell()
	followApplicationKey(m)
	m.run(fmt.Sprintf("export AWS_ACCESS_KEY_ID='%s' AWS_SECRET_ACCESS_KEY='%s'", id, secret))
	followUsersAndGroups(m, signedAs(id, secret))
	trySamplePolicies(m, signedAs(id, secret))
}

// keyInShell returns the access key that S3 clients on the machine use.
func (m *machine) keyInShell() (id, secret string) {
	m.t.Helper()
	id, secret, _ = strings.Cut(strings.TrimSpace(m.run("echo $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY")), " ")
	return id, secret
}

func followApplicationKey(m *machine) {
	m.follow("guides/application-key.md#create-the-key")
	id, secret := m.keyInShell()
	app := signedAs(id, secret)
	m.wantStatus(200, "GET /photos/hello.txt", app)
	m.wantStatus(200, "PUT /photos/thumbnails/a", app)
	m.wantStatus(403, "DELETE /photos?cors=", app)

	reader := signedAs(m.newKeyIn(m.follow("guides/application-key.md#limit-it-further")))
	m.wantStatus(200, "GET /photos/thumbnails/a", reader)
	m.wantStatus(200, "GET /photos?prefix=thumbnails%2F", reader)
	m.wantStatus(403, "GET /photos", reader)
	m.wantStatus(403, "GET /photos/hello.txt", reader)
	m.wantStatus(403, "PUT /photos/thumbnails/b", reader)

	m.set("OLD_KEY", id)
	const rotate = "guides/application-key.md#rotate-an-access-key"
	m.follow(rotate, 1)
	m.wantStatus(200, "GET /photos", app)
	m.follow(rotate, 3, 4)
	m.wantStatus(403, "GET /photos", app)
	m.run("source photos.env")
	app = signedAs(m.keyInShell())
	m.wantStatus(200, "GET /photos", app)
	m.wantStatus(403, "PUT /others", app)
}

func followUsersAndGroups(m *machine, root string) {
	m.follow("guides/users-and-policies.md#manage-users-and-policies")
	const create = "guides/users-and-policies.md#create-a-user"
	id, secret := m.newKeyIn(m.follow(create, 1, 2))
	m.set("KEY", id)
	m.set("SECRET", secret)
	if buckets := m.follow(create, 3); strings.Contains(buckets, "photos") {
		m.t.Errorf("alice sees a bucket that she has no access to:\n%s", buckets)
	}
	alice := signedAs(id, secret)
	m.wantStatus(200, "PUT /reports/hello.txt", root)
	m.wantStatus(200, "GET /reports/hello.txt", alice)
	m.wantStatus(403, "PUT /reports/home/alice/new", alice)

	m.follow("guides/users-and-policies.md#share-policies-through-a-group")
	bob := signedAs(m.newKeyIn(m.run("partctl key create bob")))
	m.wantStatus(200, "PUT /reports/home/alice/new", alice)
	m.wantStatus(200, "PUT /reports/home/bob/new", bob)
	m.wantStatus(200, "GET /reports/home/bob/new", alice)
	m.wantStatus(200, "GET /reports?prefix=home%2Fbob%2F", bob)
	m.wantStatus(403, "GET /reports/home/alice/new", bob)
	m.wantStatus(403, "GET /reports", bob)
	m.follow("guides/users-and-policies.md#find-out-why-a-request-is-denied")

	const remove = "guides/users-and-policies.md#disable-or-delete-a-user"
	m.follow(remove, 1)
	m.wantStatus(403, "GET /reports/home/bob/new", bob)
	m.follow(remove, 2)
	if users := m.run("partctl user list"); strings.Contains(users, "usr-bob") || !strings.Contains(users, "usr-alice") {
		m.t.Errorf("users after deleting bob:\n%s", users)
	}
}

// trySamplePolicies checks what each sample bucket policy allows and denies.
func trySamplePolicies(m *machine, owner string) {
	partner := signedAs(m.newKeyIn(m.run("partctl user create partner --id usr-partner && partctl key create partner")))
	m.wantStatus(403, "GET /reports", partner)
	m.wantStatus(200, "PUT /partners", partner+" --data ''")
	m.wantStatus(403, "GET /partners", owner)
	m.wantStatus(200, "GET /partners", signedAs(m.newKeyIn(m.run("partctl key create --bucket partners"))))

	type request struct {
		caller, line string
		want         int
	}
	const anonymous, fromNetwork = "", "--connect-to ::10.0.0.1:"
	for _, sample := range []struct {
		ref      string
		requests []request
	}{
		{"guides/users-and-policies.md#share-with-another-user", []request{
			{partner, "GET /reports/hello.txt", 200}, {partner, "GET /reports", 200}, {partner, "PUT /reports/new", 403},
			{anonymous, "GET /reports/hello.txt", 403},
		}},
		{"guides/users-and-policies.md#downloads-from-one-network", []request{
			{fromNetwork, "GET /reports/hello.txt", 200}, {fromNetwork, "PUT /reports/new", 403}, {anonymous, "GET /reports/hello.txt", 403},
		}},
		{"guides/users-and-policies.md#require-tls", []request{
			{owner, "GET /reports/hello.txt", 403}, {owner, "GET /reports", 403},
			{owner + " -H 'X-Forwarded-Proto: https'", "GET /reports/hello.txt", 403},
			{owner + " -H 'X-Forwarded-Proto: https' --interface 127.0.0.2", "GET /reports/hello.txt", 200},
		}},
	} {
		m.t.Log(sample.ref)
		m.run("cat >policy.json <<'END'\n" + manual.Read(m.t, sample.ref).Blocks[0].Text + "END")
		m.follow("guides/users-and-policies.md#sample-policies")
		for _, r := range sample.requests {
			m.wantStatus(r.want, r.line, r.caller)
		}
	}
	m.wantStatus(204, "DELETE /reports?policy=", owner)
}
