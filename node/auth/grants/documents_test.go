package grants

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// In each document, ~ marks where the suffix belongs.
func TestOnlyGrantsToTheDeletedUserChange(t *testing.T) {
	s3 := func(fields string) string {
		return "\x07{\n \"Statement\" : [ {" + fields + `, "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/usr-bob"} ]}` + "\n"
	}
	when := func(effect, condition string) string {
		return s3(`"Effect":"` + effect + `","Principal":"*","Condition":{` + condition + `}`)
	}
	for _, marked := range []string{
		s3(`"Effect":"Allow","Principal":{"AWS": "usr-bob~"}`),
		s3(`"principal":{"AWS":["usr-ann", "arn:aws:iam::1:user/usr-bob~" ,"usr-bobby"],"AWS":"usr-bob~"},"effect":"Allow"`),
		s3(`"Effect":"Deny","NotPrincipal":{"AWS":["usr-bob~","arn:aws:iam::1:root"]}`),
		s3(`"Effect":"Deny","Principal":{"AWS":"usr-bob"}`),
		when("Allow", `"StringEquals":{"aws:username":["bob~","ann",7],"AWS:UserID":"usr-bob~","s3:prefix":"bob"}`),
		when("Allow", `"StringEqualsIgnoreCase":{"aws:username":"BOB~"},"StringLike":{"aws:username":["bob~","bo*"]}`),
		when("Allow", `"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::*:user/usr-bob~"},"StringNotEquals":{"aws:username":"bob"}`),
		when("Deny", `"ForAllValues:StringNotEquals":{"aws:userid":"usr-bob~"},"StringEquals":{"aws:username":"bob"}`),
		`{"statement":[{"user":["usr-bob"],"effect":"deny"},{"user":["*","usr-bob~"],"effect":"allow"}]}`,
		`{"acl":[{"grantee":{"type":"user","id":"usr-bob~","name":"bob"},"permission":"READ"},{"grantee":{"type":"group"}}]}`,
	} {
		setting := metadata.SettingPolicy
		if strings.HasPrefix(marked, `{"acl"`) {
			setting = metadata.SettingACL
		}
		e, want := ending{user: "usr-bob", remaining: []string{"usr-ann"}}, strings.ReplaceAll(marked, "~", deletedSuffix)
		for _, stored := range []string{strings.ReplaceAll(marked, "~", ""), want} {
			got, err := e.setting(setting, []byte(stored))
			if err != nil || string(got) != want {
				t.Errorf("got %q, %v\nwant %q", got, err, want)
			}
			if _, err := policy.Decode(got); stored[0] == metadata.PolicyForm && err != nil {
				t.Errorf("%q: %v", got, err)
			}
		}
	}
}

func TestAnEscapeDoesNotHideAName(t *testing.T) {
	got, err := ending{user: "usr-bob"}.s3Policy([]byte(`{"Statement":{"Effect":"Allow","Principal":{"AWS":"usr-\u0062ob"}}}`))
	if err != nil || !strings.Contains(string(got), `"usr-bob (deleted)"`) {
		t.Errorf("%s, %v", got, err)
	}
}

func FuzzRewrittenPolicyStaysJSON(f *testing.F) {
	f.Add([]byte(`{"Statement":[{"Effect":"Allow","Principal":{"AWS":["usr-bob"]},"Condition":{"StringLike":{"aws:username":1}}}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if got, err := (ending{}).s3Policy(text); err == nil && json.Valid(text) && !json.Valid(got) {
			t.Errorf("%q became %q", text, got)
		}
	})
}
