package bucketsettings

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/policy"
)

func TestNarrowPolicy(t *testing.T) {
	const (
		read  = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"*"}`
		write = `{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"*"}`
		named = `{"Effect":"Allow","Principal":{"AWS":"usr-a"},"Action":"s3:*","Resource":"*"}`
		deny  = `{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::b/x"}`
	)
	of := func(statements ...string) string {
		return string(policy.Encode([]byte(`{"Statement":[` + strings.Join(statements, ",") + `]}`)))
	}
	for _, c := range []struct{ here, there, want string }{
		{of(read, write, named, deny), of(read), of(read, named, deny)},
		{of(read, named), of(read, deny), of(named)},
		{of(read), "", ""},
		{"", of(read), ""},
		{`{"statement":[{"user":["*"],"effect":"allow"},{"user":["usr-a"],"effect":"allow"}]}`, "", `{"statement":[{"user":["usr-a"],"effect":"allow"}]}`},
	} {
		if got, err := NarrowPolicy([]byte(c.here), []byte(c.there)); err != nil || string(got) != c.want {
			t.Errorf("%q and %q: %q, %v; want %q", c.here, c.there, got, err, c.want)
		}
	}
}

func TestOnlyTheRulesThatTheSourceRemovedGo(t *testing.T) {
	now := time.Now()
	rules := func(ids ...string) []byte {
		document := "<LifecycleConfiguration>"
		for _, id := range ids {
			document += "<Rule><ID>" + id + "</ID><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule>"
		}
		now = now.Add(time.Hour)
		stored, _, err := s3.MigratedLifecycle([]byte(document+"</LifecycleConfiguration>"), nil, false, now)
		if err != nil || stored == nil {
			t.Fatal(stored, err)
		}
		return stored
	}
	id := func(stored []byte) string { return Fingerprint(metadata.SettingLifecycle, stored) }
	got := WithoutRemovedRules(rules("both", "removed", "ours"), id(rules("both", "removed")), id(rules("both", "theirs")))
	if id(got) != id(rules("ours", "both")) {
		t.Errorf("%q", got)
	}
}

func TestAMinIOPolicyMayRequireAKMSKey(t *testing.T) {
	const put = `"Principal":"*","Action":"s3:PutObject","Resource":"**"`
	stored, warnings, err := policyConverter{bucket: "b", minio: true}.convert([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow",` + put +
		`},{"Effect":"Deny",` + put + `,"Condition":{"StringNotEquals":{"s3:x-amz-server-side-encryption-aws-kms-key-id":"main"}}}]}`))
	if err != nil || len(warnings) > 0 || !allowsAnyone(stored) || !strings.Contains(string(stored), `"main"`) {
		t.Errorf("%q, %v, %v", stored, warnings, err)
	}
}
