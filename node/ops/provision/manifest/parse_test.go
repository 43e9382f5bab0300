package manifest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

const (
	secret = "wJalrXUtnFEMIK7MDENGbPxRfiCY"
	logs   = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::logs/*"}]}`
)

var attached = Attachments{
	Files:     map[string]string{"logs.json": logs, "/run/secrets/alice": secret + "\r\n", "broken.json": "{\n,", "empty.txt": "\n"},
	Variables: map[string]string{"WEB_SECRET": secret},
}

const sample = `revision: 3
buckets:
  media: {public_read: [avatars/], cors_origins: ["https://app.example"], acls: true}
policies:
  logs: {file: logs.json}
groups:
  staff: {policies: [readonly]}
users:
  alice:
    groups: [staff]
keys:
  web: {bucket: media, prefix: a/, read_only: true, expires: 30d, secret_env: WEB_SECRET}
  alice: {user: alice, secret_file: /run/secrets/alice}
providers:
  k8s: {issuer: "https://kubernetes.default.svc", audience: partstore}
roles:
  loki: {policies: [logs], provider: k8s, trust: [{sub: "system:serviceaccount:logs:loki"}], max_duration: 2h}
`

var sampleDocument = &Document{
	Revision:  3,
	Buckets:   []Bucket{{Item: Item{"media", 3}, PublicRead: &[]string{"avatars/"}, CORSOrigins: &[]string{"https://app.example"}, ACLs: new(true)}},
	Policies:  []Policy{{Item{"logs", 5}, []byte(logs)}},
	Groups:    []Group{{Item{"staff", 7}, &[]string{"readonly"}}},
	Users:     []User{{Item: Item{"alice", 9}, Groups: &[]string{"staff"}}},
	Providers: []Provider{{Item: Item{"k8s", 15}, Issuer: "https://kubernetes.default.svc", Audiences: []string{"partstore"}}},
	Keys: []Key{
		{Item: Item{"web", 12}, Secret: secret, Bucket: "media", Prefix: "a/", ReadOnly: true, Expires: &Expiry{After: 30 * 24 * time.Hour}},
		{Item: Item{"alice", 13}, Secret: secret, User: "alice"},
	},
	Roles: []Role{{
		Item: Item{"loki", 17}, Policies: &[]string{"logs"}, Provider: "k8s", MaxDuration: 2 * time.Hour,
		Trust: []map[string]string{{"sub": "system:serviceaccount:logs:loki"}},
	}},
}

func mustParse(t *testing.T, text string) *Document {
	t.Helper()
	d, err := Parse(text, attached)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestSpellingsGiveTheSameDocument(t *testing.T) {
	replace := func(old, with string) string { return strings.ReplaceAll(sample, old, with) }
	if d := mustParse(t, sample); !reflect.DeepEqual(d, sampleDocument) {
		t.Fatalf("got %+v\nwant %+v", d, sampleDocument)
	}
	withoutLines := func(d *Document) string {
		b, _ := json.Marshal(d)
		return regexp.MustCompile(`"Line":\d+`).ReplaceAllString(string(b), "")
	}
	for name, text := range map[string]string{
		"BOM":             "\ufeff" + sample,
		"CRLF":            replace("\n", "\r\n"),
		"UTF-16LE":        inUTF16(binary.LittleEndian, replace("\n", "\r\n")),
		"UTF-16BE":        inUTF16(binary.BigEndian, sample),
		"markers":         "---\n" + sample + "---\n# end\n",
		"indented":        "\n    " + replace("\n", "\n    "),
		"yes":             replace("true", "Yes"),
		"quoted number":   replace("revision: 3", `revision: "3"`),
		"list of one":     replace("[staff]", "staff"),
		"repeated entry":  replace("[staff]", "[staff, staff]"),
		"rule of one":     strings.NewReplacer("[{sub", "{sub", `"}]`, `"}`).Replace(sample),
		"alias":           strings.NewReplacer("  logs: {", "  &p logs: {", "[logs]", "[*p]").Replace(sample),
		"policy in JSON":  replace("{file: logs.json}", logs),
		"policy in quote": replace("{file: logs.json}", "' "+logs+"'"),
		"policy in YAML":  replace("{file: logs.json}", "\n    Version: 2012-10-17\n    Statement:\n    - Effect: Allow\n      Action: s3:*\n      Resource: arn:aws:s3:::logs/*"),
		"JSON with tabs": `{
	"revision": 3,
	"buckets": {"media": {"public_read": ["avatars\/"], "cors_origins": ["https://app.example"], "acls": true}},
	"policies": {"logs": {"file": "logs.json"}}, "groups": {"staff": {"policies": ["readonly"]}}, "users": {"alice": {"groups": ["staff"]}},
	"keys": {
		"web": {"bucket":"media","prefix":"a/","read_only":true,"expires":"720h","secret_env":"WEB_SECRET"},
		"alice": {"user": "alice", "secret_file": "/run/secrets/alice"}
	},
	"providers": {"k8s": {"issuer": "https://kubernetes.default.svc", "audience": ["partstore"]}},
	"roles": {"loki": {"policies": ["logs"], "provider": "k8s", "trust": [{"sub": "system:serviceaccount:logs:loki"}], "max_duration": "120m"}}
}`,
	} {
		t.Run(name, func(t *testing.T) {
			if got, want := withoutLines(mustParse(t, text)), withoutLines(sampleDocument); got != want {
				t.Errorf("got %s\nwant %s", got, want)
			}
		})
	}
}

func TestNamesThatLookLikeOtherTypesStayText(t *testing.T) {
	for _, name := range []string{"007", "1e3", "0x10", "1.10", "2024-01-31", "true", "off", "1_000"} {
		d := mustParse(t, fmt.Sprintf("buckets: {%s: }\nkeys: {%[1]s: {bucket: %[1]s, prefix: %[1]s, secret_env: WEB_SECRET}}", name))
		if k := d.Keys[0]; d.Buckets[0].Name != name || k.Name != name || k.Bucket != name || k.Prefix != name {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestMistakesAreNamedWithoutSecrets(t *testing.T) {
	key := func(fields string) string { return "keys:\n  web: {bucket: media, " + fields + "}" }
	bomb := "a: &a0 [x, x, x, x, x, x, x, x, x]\n"
	for i := range 9 {
		bomb += fmt.Sprintf("a%d: &a%d [%s]\n", i, i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}
	many := "buckets:\n"
	for i := range MaxItems + 1 {
		many += fmt.Sprintf("  b%d:\n", i)
	}
	for _, c := range []struct{ text, want string }{
		{"# nothing\n", "the document is empty"},
		{secret, `line 1: expected "name: value" pairs`},
		{"revision: 0", "line 1: revision: expected a whole number"},
		{"revision: 1.5", "line 1: revision: expected a whole number"},
		{"bucket: {}", "line 1: bucket: unknown field; the fields are buckets, groups"},
		{"buckets:\n  a:\n  a:", "line 3: buckets.a: duplicate name; it is also on line 2"},
		{"users:\nusers:", "line 2: users: duplicate name"},
		{"buckets:\n  a: {publicRead: true}", "line 2: buckets.a.publicRead: unknown field; write public_read"},
		{"buckets:\n  a: {versioning: maybe}", "line 2: buckets.a.versioning: expected true, false, enabled or suspended"},
		{"buckets:\n  a: {versioning: false, object_lock: true}", "line 2: buckets.a: object_lock needs versioning"},
		{"buckets:\n  a: {default_retention: {mode: governance, days: 1}}", "line 2: buckets.a: default_retention needs object_lock: true"},
		{"buckets:\n  a: {object_lock: true, default_retention: 30d}", "line 2: buckets.a.default_retention: expected none, or a mode"},
		{"buckets:\n  a: {object_lock: true, default_retention: {days: 1}}", "line 2: buckets.a.default_retention: mode is required"},
		{"buckets:\n  a: {object_lock: true, default_retention: {mode: strict, days: 1}}", "line 2: buckets.a.default_retention.mode: expected governance or compliance"},
		{"buckets:\n  a: {object_lock: true, default_retention: {mode: governance}}", "line 2: buckets.a.default_retention: days or years is required"},
		{"buckets:\n  a: {object_lock: true, default_retention: {mode: governance, days: 1, years: 1}}", "line 2: buckets.a.default_retention: days and years cannot be combined"},
		{"buckets:\n  a: {object_lock: true, default_retention: {mode: governance, days: 1.5}}", "line 2: buckets.a.default_retention.days: expected a whole number above zero"},
		{"buckets:\n  a: {public_read: flase}", "expected true, false or a list"},
		{"buckets:\n  a: {public_read: ['']}", "the value is empty"},
		{"buckets:\n  a: {public_read: true, policy: {file: logs.json}}", "cannot be combined"},
		{"buckets:\n  a:\n    cors_origins: http://a, http://b", "line 3: buckets.a.cors_origins: write a list in brackets"},
		{"buckets:\n\ta: {}", "line 2 is indented with a tab"},
		{"buckets:\n\u00a0\u00a0a: {}", "line 2 is indented with a non-breaking space"},
		{"revision:\u00a01\nusers: {}", "line 1 has a non-breaking space"},
		{"```yaml\nusers: {}\n```", "line 1 is a Markdown code fence"},
		{"// note\n{\n\"revision\": 1\n}", "line 1 has a comment"},
		{"buckets: {a: {public_read: [“a/”]}}", "typographic quote"},
		{"buckets: {}\n---\nusers: {}", "line 2: a second YAML document"},
		{"buckets: {caf\xe9: }", "save the file as UTF-8"},
		{inUTF16(binary.LittleEndian, "users: {}")[2:], "save it as UTF-8"},
		{"users: &x {a: *x}", "nested more than"},
		{bomb, "with its aliases expanded"},
		{many, "line 20002: buckets.b20000: the document has more than 20000 items"},
		{"#" + strings.Repeat(" ", MaxSize), "larger than 2048 KiB"},
		{"x-a: {" + strings.Repeat("a,", maxValues) + "}", "the document has more than 400000 values"},
		{"policies: {p: {file: broken.json}}", "policies.p: invalid JSON: line 2, column 1"},
		{"policies: {p: {file: logs.json, Version: x}}", "policies.p.Version: unknown field"},
		{"policies: {p: logs.json}", "expected {file: PATH}"},
		{"policies: {p: {Statement: [], Statement: []}}", "duplicate name"},
		{"roles: {r: {provider: p}}", "roles.r: trust is required"},
		{"keys: {web: {secret_env: WEB_SECRET}}", "user or bucket is required"},
		{"keys: {web: {user: a, read_only: true, secret_env: WEB_SECRET}}", "need bucket"},
		{key(""), "secret_env or secret_file is required"},
		{key("secret_env: OTHER_SECRET"), "line 2: keys.web.secret_env: environment variable OTHER_SECRET is not set"},
		{key("secret_file: /run/secrets/web"), "cannot read file /run/secrets/web"},
		{key("secret_file: empty.txt"), "file empty.txt is empty"},
		{key("secret_env: WEB_SECRET, prefix: "), "keys.web.prefix: the value is missing"},
		{key("secret_env: WEB_SECRET, read_only: ture"), "expected true or false"},
		{key("secret_env: WEB_SECRET, expires: 01/02/2030"), "expected a duration"},
		{key("secret_env: WEB_SECRET, expires: 2030-01-02T10:00:00"), "a time with its zone"},
		// A secret in the wrong place.
		{key("secret: " + secret), "use secret_env or secret_file"},
		{key("secret:" + secret), "put a plain space after the colon"},
		{key(secret), "keys.web: unknown field"},
		{key("secret_env: " + secret), "the environment variable is not set"},
		{key("secret_env: *" + secret), "begins with *"},
		{key("secret_env: !" + secret + " x"), "tags are not supported"},
		{key("secret_file: /" + secret), "cannot read the file"},
		{key("read_only: " + secret + ", expires: " + secret), "expected true or false"},
		{"keys: {web:" + secret + "}", "be followed by a colon and a space"},
		{"keys: {web: " + secret + "}", `expected "name: value" pairs`},
	} {
		if _, err := Parse(c.text, attached); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%.100q: got %v, want %q", c.text, err, c.want)
		}
	}
	if printed := fmt.Sprintf("%v %+[1]v %#[1]v", sampleDocument); strings.Contains(printed, secret) {
		t.Errorf("a printed document shows its secrets: %s", printed)
	}
}

func TestAttachReadsOnlyWhatTheDocumentNames(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"s.txt": inUTF16(binary.LittleEndian, secret+"\r\n"), "large.txt": strings.Repeat("x", MaxFileSize+1)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	src := Local{Dir: dir, Getenv: func(name string) string { return name + " value" }}
	got, err := Attach("keys: {a: {user: u, secret_file: s.txt}, b: {user: u, secret_env: B}}", src)
	if want := (Attachments{map[string]string{"s.txt": secret + "\r\n"}, map[string]string{"B": "B value"}}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for file, want := range map[string]string{"large.txt": "larger than 1024 KiB", secret: "no such file", ".": "is a directory"} {
		if _, err := Attach("keys: {a: {user: u, secret_file: "+file+"}}", src); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: %v", file, err)
		}
	}
}
