package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node/admin"
)

// realNode runs partctl and S3 requests against one real node.
type realNode struct {
	t       *testing.T
	cluster *testcluster.Cluster
}

var rootKey = admin.NewKey{Key: admin.Key{ID: "test-key"}, Secret: "test-secret"}

func TestAccessCommands(t *testing.T) {
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	realNode{t, cluster}.must("bucket create photos")
	// The subtests share one node, so they run in a fixed order.
	for _, test := range []struct {
		name string
		run  func(realNode)
	}{
		{"scoped keys", testScopedKeys}, {"imported keys", testImportedKeys}, {"users, groups and policies", testUsersGroupsAndPolicies},
		{"policy files", testPolicyFiles}, {"explain agrees with requests", testExplainAgrees}, {"explain output", testExplainOutput},
		{"providers and roles", testProvidersAndRoles}, {"targets", testTargets},
		{"import from MinIO", testUserImport}, {"keys of a disabled user", testKeysOfADisabledUser},
		{"KMS keys", testKMSKeys},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(realNode{t, cluster}) })
	}
}

// This import has its own node, because its "readonly" policy differs from the one in testUserImport.
func TestUserImportFromVolume(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{})}
	n.must("bucket create photos")
	testUserImportFromVolume(n)
}

// run runs the words of line, followed by more arguments.
func (n realNode) run(line string, more ...string) (status int, stdout, stderr string) {
	env := map[string]string{addressEnv: "http://" + n.cluster.Addrs(1).Admin}
	var out, errs bytes.Buffer
	status = run(n.t.Context(), append(strings.Fields(line), more...), &out, &errs, func(name string) string { return env[name] })
	return status, out.String(), errs.String()
}

func (n realNode) must(line string, more ...string) string {
	n.t.Helper()
	status, stdout, stderr := n.run(line, more...)
	if status != 0 {
		n.t.Fatalf("partctl %s %q = %d:\n%s%s", line, more, status, stdout, stderr)
	}
	return stdout
}

// want checks the exit status and a part of the output, in which runs of white space count as one space.
func (n realNode) want(status int, shows, line string, more ...string) {
	n.t.Helper()
	got, stdout, stderr := n.run(line, more...)
	if got != status || !strings.Contains(strings.Join(strings.Fields(stdout+stderr), " "), shows) {
		n.t.Errorf("partctl %s %q = %d, want %d and %q:\n%s%s", line, more, got, status, shows, stdout, stderr)
	}
}

func (n realNode) newKey(line string, more ...string) (k admin.NewKey) {
	n.t.Helper()
	if err := json.Unmarshal([]byte(n.must("-o json "+line, more...)), &k); err != nil {
		n.t.Fatal(err)
	}
	return k
}

func (n realNode) file(text string) string {
	n.t.Helper()
	path := filepath.Join(n.t.TempDir(), "input")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
	return path
}

// s3 sends a request such as "GET /bucket/key" and returns its status. The zero key is anonymous.
func (n realNode) s3(k admin.NewKey, request, body string) int {
	n.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	r, err := n.cluster.S3(1).As(k.ID, k.Secret).Do(n.t.Context(), method, target, body)
	if err != nil {
		n.t.Fatal(err)
	}
	return r.Status
}

func (n realNode) wantS3(status int, k admin.NewKey, request, body string) {
	n.t.Helper()
	if got := n.s3(k, request, body); got != status {
		n.t.Errorf("%s with key %q: status %d, want %d", request, k.ID, got, status)
	}
}

func policyOf(statements ...string) string {
	return `{"Version": "2012-10-17", "Statement": [` + strings.Join(statements, ",\n") + `]}`
}

const readPhotos = `{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/R&D/é/*"}`

func testScopedKeys(n realNode) {
	old := n.newKey("key create --bucket photos --prefix R&D/* --write-only --expires 30d --description", "night job")
	if days := time.Until(old.Expires).Hours() / 24; days < 29 || days > 30 {
		n.t.Errorf("the key expires at %v, want in 30 days", old.Expires)
	}
	n.want(0, timestamp(old.Expires)+` write-only 'photos/R&D/*' night job`, "key list")
	n.want(0, `"Resource": "arn:aws:s3:::photos/R&D/${*}*"`, "key show "+old.ID)
	n.want(0, `create key id="`+old.ID+`" user="usr-root" bucket="photos" prefix="R&D/*" access="write-only" expires=`, "events")

	rotated := n.newKey("key rotate --disable-old " + old.ID)
	if rotated.BucketScope != old.BucketScope || rotated.Description != old.Description || rotated.Expires.Sub(old.Expires).Abs() > time.Hour {
		n.t.Errorf("rotating %+v gave %+v", old.Key, rotated.Key)
	}
	n.wantS3(200, rotated, "PUT /photos/R%26D/%2A1", "x")
	n.wantS3(403, rotated, "PUT /photos/R%26D/1", "x")
	n.wantS3(403, old, "PUT /photos/R%26D/%2A1", "x")
	n.want(0, "expires 2999-01-31T00:00:00Z", "key rotate --expires 2999-01-31 "+rotated.ID)

	n.want(0, "scope custom", "key create usr-root --scope", n.file(policyOf(readPhotos)))
	if env := n.must("key create --bucket photos -o env"); !regexp.MustCompile(`^AWS_ACCESS_KEY_ID=\w+\nAWS_SECRET_ACCESS_KEY=[\w-]+\n$`).MatchString(env) {
		n.t.Errorf("-o env printed %q", env)
	}

	n.must("user create idle --restricted")
	n.want(0, "warning: the bucket fotos does not exist", "key create --bucket fotos")
	n.want(0, "user usr-idle may lack permissions", "key create idle --bucket photos --read-only")
	n.want(0, "warning: the prefix is literal", "key create --bucket photos --prefix /a/")
	if _, _, stderr := n.run("key create --bucket photos --prefix a/"); stderr != "" {
		n.t.Errorf("a usable key has a warning: %s", stderr)
	}

	before := n.must("key list")
	for line, shows := range map[string]string{
		"key create":                                          "USER or --bucket",
		"key create usr-root --bucket=":                       "--bucket is empty",
		"key create usr-root --scope=":                        "--scope is empty",
		"key create --bucket photos --prefix=":                "--prefix is empty",
		"key create --bucket photos --expires=":               "--expires is empty",
		"key create --bucket photos --prefix a --prefix b":    "only once",
		"key create --bucket photos/a":                        "--prefix",
		"key create --bucket photos --prefix \xff":            "not valid UTF-8",
		"key create usr-root --read-only":                     "need --bucket",
		"key create --bucket photos --read-only --write-only": "either",
		"key create --bucket photos --scope file":             "either",
		"key create --bucket photos --expires 30":             "invalid --expires",
		"key create --bucket photos --expires 01/02/2030":     "invalid --expires",
		"key create --bucket photos --expires 0s":             "not in the future",
		"key create --bucket photos --expires 2020-01-01":     "not in the future",
		"key create --bucket photos --id abc":                 "both --id and --secret-file",
		"key create --bucket photos -o yaml":                  "table, json or env",
		"key list -o env":                                     "table or json",
	} {
		n.want(2, shows, line)
	}
	n.want(1, "JSON object", "key create usr-root --scope", n.file("null"))
	n.want(1, "empty", "key create usr-root --scope", n.file("\n"))
	n.want(1, "scope", "key create usr-root --scope", n.file("{}"))
	if after := n.must("key list"); after != before {
		n.t.Errorf("a refused command created a key:\n%s", after)
	}
}

func testImportedKeys(n realNode) {
	const secret = "imported+secret/0123456789="
	if out := n.must("key create --bucket photos --id imported --secret-file", n.file("\ufeff"+secret+"\r\n")); strings.Contains(out, secret) {
		n.t.Errorf("the secret is printed:\n%s", out)
	}
	n.wantS3(200, admin.NewKey{Key: admin.Key{ID: "imported"}, Secret: secret}, "GET /photos", "")
	n.want(1, "access key exists", "key create --bucket photos --id imported --secret-file", n.file(secret))
	n.want(0, "AWS_SECRET_ACCESS_KEY="+secret, "key create --bucket photos -o env --id second --secret-file", n.file(secret))
	n.want(2, "needs quotes", "key create --bucket photos -o env --id third --secret-file", n.file(secret+"$(id)"))
	n.want(1, "several lines", "key create --bucket photos --id third --secret-file", n.file("third\n"+secret))
	n.want(1, "third", "key show third")
	if events := n.must("events"); strings.Contains(events, secret) || !strings.Contains(events, `imported="true"`) {
		n.t.Errorf("events:\n%s", events)
	}
}

func testUsersGroupsAndPolicies(n realNode) {
	n.want(0, "warning:", "policy put lists", n.file(policyOf(`{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::photos/*"}`)))
	for _, step := range []struct {
		line   string
		status int
		shows  string
	}{
		{"group create staff --policy readonly", 0, "Created"},
		{"group create staff", 1, "group exists"},
		{"group create other --policy none", 1, "policy not found"},
		{"user create ann --policy lists --policy writeonly --group staff", 0, "usr-ann"},
		{"user create ben --restricted", 0, "usr-ben"},
		{"user create cal --policy=", 2, "--policy is empty"},
		{"user create cal --group none", 1, "group not found"},
		{"user show ann", 0, "restricted yes"},
		{"user show ann", 0, "policies lists writeonly group staff (policies: readonly)"},
		{"user show ben -o json", 0, `"policies": [], "groups": [], "keys": []`},
		{"user show usr-root", 0, "test-key"},
		{"user show usr-none", 1, "user not found"},
		{"group add staff ben usr-none", 1, "done for usr-ben, but not for usr-none"},
		{"policy attach lists --group staff", 0, "Attached"},
		{"policy attach lists", 2, "either --user or --group"},
		{"policy attach lists --user ann --user ben", 2, "only once"},
		{"group list", 0, "staff lists readonly usr-ann usr-ben"},
		{"policy list", 0, "lists no usr-ann staff"},
		{"policy delete lists --yes", 1, "detach it first"},
		{"policy delete readonly --yes", 1, "built"},
		{"group delete staff --yes", 1, "has members"},
		{"user disable ben", 0, "Disabled"},
		{"user show ben", 0, "state disabled"},
		{"user list", 0, "disabled yes"},
		{"user enable ben", 0, "Enabled"},
		{"user show ben", 0, "state enabled"},
		{"user revoke-sessions ben -o json", 0, `"done": true`},
		{"policy detach lists --user ann", 0, "Detached"},
		{"group remove staff ann ben", 0, "Removed"},
		{"group list -o json", 0, `"members": []`},
		{"group delete staff --yes", 0, "Deleted"},
		{"policy delete lists", 0, "Nothing was done"},
		{"policy delete lists --yes", 0, "Deleted"},
		{"policy show lists -o json", 1, "policy_not_found"},
		{"events", 0, `attach policy policy="lists" group="staff"`},
		{"events", 0, `revoke sessions id="usr-ben"`},
	} {
		n.want(step.status, step.shows, step.line)
	}
}

func testPolicyFiles(n realNode) {
	text := policyOf(readPhotos)
	n.must("policy put file", n.file(text))
	shown := n.must("policy show file")
	if !strings.Contains(shown, "photos/R&D/é/*") {
		n.t.Errorf("policy show changed the text:\n%s", shown)
	}
	utf16 := "\xff\xfe"
	for _, r := range text {
		utf16 += string([]byte{byte(r), byte(r >> 8)})
	}
	for name, saved := range map[string]string{"shown": shown, "bom": "\ufeff" + text, "crlf": strings.ReplaceAll(shown, "\n", "\r\n"), "utf16": utf16} {
		n.must("policy put file-"+name, n.file(saved))
		if got := n.must("policy show file-" + name); got != shown {
			n.t.Errorf("%s: got\n%s", name, got)
		}
	}
	for saved, shows := range map[string]string{
		"\n\n{\"Statement\": [],\n}": "line 4, column 1",
		"\n{\"\xe9\": 1}":            "line 2, column 3: invalid character encoding",
		"{\x00}\x00":                 "save it as UTF-8",
		"[" + text + "]":             "must be a JSON object",
		strings.Replace(text, "GetObject", "GetObjet", 1): "s3:GetObjet",
		text + strings.Repeat(" ", maxPolicyFile):         "larger than 1.0 MiB",
	} {
		n.want(1, shows, "policy put file", n.file(saved))
	}
	if got := n.must("policy show file"); got != shown {
		n.t.Errorf("a refused file changed the policy:\n%s", got)
	}
}

func testKeysOfADisabledUser(n realNode) {
	n.must("user create leaver")
	key := n.newKey("key create leaver")
	n.must("user disable leaver")
	for _, line := range []string{"key list --user leaver", "key show " + key.ID, "user show leaver"} {
		n.want(0, "user-disabled", line)
	}
	n.want(0, `"user_disabled": true`, "-o json key list --user leaver")
	n.must("user enable leaver")
	n.want(0, " enabled ", "key list --user leaver")
}
