package manifest

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestShortFormsMeanTheLongOnes(t *testing.T) {
	lines := regexp.MustCompile(`"Line":\d+`)
	meaning := func(text string) string {
		b, _ := json.Marshal(mustParse(t, text))
		return lines.ReplaceAllString(string(b), "")
	}
	const bucket, key = "buckets:\n a:\n  ", "keys:\n k:\n  user: u\n  secret_env: WEB_SECRET\n  "
	const retention = bucket + "object_lock: true\n  default_retention: "
	for _, c := range []struct{ start, short, long string }{
		{"buckets: ", "[a, {name: b, acls: on}, c: {acls: off}, name: {}]", "{a: , b: {acls: on}, c: {acls: off}, name: }"},
		{bucket + "quota: ", "100GiB", "{bytes: 107374182400}"},
		{bucket + "quota: ", "100GB", "{bytes: 100000000000}"},
		{bucket + "quota: ", "{bytes: 1.5 kb}", "{bytes: 1500}"},
		{retention, "governance:30d", "{mode: governance, days: 30}"},
		{retention, "{governance: 30 days}", "{mode: governance, days: 30}"},
		{retention, "COMPLIANCE 1y", "{mode: compliance, years: 1}"},
		{key + "expires: ", "1y", "8760h"},
		{key + "description: ", ">\n   two\n   lines\n", "two lines"},
		{bucket + "encryption: ", "SSE-S3", "true"},
		{bucket + "encryption: ", "SSE-KMS", "aws:kms"},
		{bucket + "lifecycle: ", "{expire: 2w}", "[{expire: 14}]"},
		{bucket + "lifecycle: ", "none", "[]"},
		{bucket + "notifications: ", "hook", "[{target: hook, format: minio, events: [delete, 's3:ObjectCreated:*']}]"},
		{bucket + "replication: ", "site", "[{target: site}]"},
		{
			"x-a: &a {acls: on, owner: a}\nx-b: &b {<<: *a, owner: b, quota: 1KB}\nbuckets: ",
			"{one: {acls: off, <<: [*a, *b]}, two: *b}", "{one: {acls: off, owner: a, quota: 1KB}, two: {acls: on, owner: b, quota: 1KB}}",
		},
	} {
		if got, want := meaning(c.start+c.short), meaning(c.start+c.long); got != want {
			t.Errorf("%s:\n got %s\nwant %s", c.short, got, want)
		}
	}
}

func TestUnclearFormsAreRefused(t *testing.T) {
	bomb := "x-0: &a0 {a: b}\n"
	for i := range 9 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d {<<: {a: [%s]}}\n", i+1, strings.Repeat(fmt.Sprintf("{<<: *a%d}, ", i), 30))
	}
	const bucket, target = "buckets:\n a:\n  ", "targets:\n t:\n  type: webhook\n  "
	for _, c := range []struct{ text, want string }{
		{bomb, "with its aliases expanded"},
		{"users: &x {<<: *x}", "nested more than"},
		{"users: {<<: a}", "needs a mapping"},
		{"users: {<<: {}, <<: {}}", "only one merge key"},
		{"users: {<<: {a: , a: }}", "duplicate name"},
		{"buckets: [a, a]", "duplicate name"},
		{"buckets: [null]", "the value is missing"},
		{"buckets:\n- a:\n  acls: true", "line 2: buckets: expected a name"},
		{bucket + "quota: 0GB", "a size with its unit"},
		{bucket + "default_retention: governance:30", "a mode and a period"},
		{bucket + "encryption: invoices", "{kms_key: NAME}"},
		{bucket + "encryption: {}", "kms_key is required"},
		{bucket + "encryption: {kms_key: a b}", "the KMS key ID must be"},
		{"kms_keys: {alias/a: }", "a KMS key name must"},
		{"kms_keys: {a: {access: everyone}}", "expected users, all-users or public"},
		{"kms_keys: {a: {transit: }}", "the value is missing"},
		{bucket + "lifecycle:", "the value is missing"},
		{bucket + "lifecycle: {expire: 6m}", "whole days"},
		{bucket + "lifecycle: {expire: 0}", "whole days"},
		{bucket + "lifecycle: {expire: 999999y}", "whole days"},
		{bucket + "lifecycle: {expire: 1, prefix: ''}", "the value is empty"},
		{bucket + "lifecycle: {expire: 1, prefix: tmp/*}", "wildcard"},
		{bucket + `lifecycle: {expire: 1, prefix: "a\x01"}`, "control character"},
		{bucket + "lifecycle: {expire: 1, tags: }", "at least one tag"},
		{bucket + "lifecycle: {file: /run/secrets/alice}", "XML or JSON"},
		{bucket + "lifecycle: {file: broken.json}", "invalid JSON"},
		{bucket + "{cors: none, cors_origins: []}", "cannot be combined"},
		{bucket + "notifications: {target: t, events: get}", "expected put, delete"},
		{bucket + "notifications: http://localhost/?" + secret, "the name of a target"},
		{bucket + "replication: false", "write none"},
		{target + "secret: " + secret, "use secret_env"},
		{target + "url: http://user:" + secret + "@localhost", "url_env"},
		{target + "url: http://localhost\n  url_env: WEB_SECRET", "already gives the url"},
	} {
		if _, err := Parse(c.text, attached); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%.100q: got %v, want %q", c.text, err, c.want)
		}
	}
}

// A file with rules is refused, or gives a document. It never removes the rules.
func FuzzRulesFile(f *testing.F) {
	f.Add(`{"Rules": [{"Status": "Enabled", "Filter": {"Prefix": "<a>"}, "Expiration": {"Days": 1}}]}`)
	f.Add("<LifecycleConfiguration/>")
	f.Add(" ")
	f.Fuzz(func(t *testing.T, text string) {
		d, err := Parse("buckets: {a: {lifecycle: {file: f}}}", Attachments{Files: map[string]string{"f": text}})
		if err == nil && len(*d.Buckets[0].Lifecycle) == 0 {
			t.Error("the rules would be removed")
		}
	})
}
