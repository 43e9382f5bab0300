package publish

import (
	"bytes"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

const deny = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::blog/<a>&*"}`

func TestRevokeUndoesOnlyTheGrant(t *testing.T) {
	listed := []byte(`{"Id":"mine","Statement":[` + deny + `]}`)
	legacy := append([]byte{metadata.LaterForm}, listed...)
	for name, c := range map[string]struct{ before, after []byte }{
		"none":   {},
		"list":   {policy.Encode(listed), policy.Encode(listed)},
		"single": {policy.Encode([]byte(`{"Id": "mine", "Statement": ` + deny + `}`)), policy.Encode(listed)},
		"legacy": {legacy, legacy},
	} {
		granted, err := Grant(c.before, "blog")
		if p, _ := policy.Decode(granted); err != nil || !p.Public() {
			t.Fatalf("%s: granted %q, %v", name, granted, err)
		}
		narrowed := bytes.Replace(granted, []byte("blog/*"), []byte("blog/www/*"), 1)
		if again, err := Grant(narrowed, "blog"); err != nil || !bytes.Equal(again, narrowed) {
			t.Errorf("%s: granted again %q, %v", name, again, err)
		}
		if after, err := Revoke(granted); err != nil || !bytes.Equal(after, c.after) {
			t.Errorf("%s: revoked %q, %v", name, after, err)
		}
	}
}

func TestGrantRefusesPoliciesThatItCannotKeep(t *testing.T) {
	for want, stored := range map[string][]byte{
		"QingStor": []byte(`{"statement":[]}`),
		"twice":    policy.Encode([]byte(`{"Statement":` + deny + `,"statement":` + deny + `}`)),
		"limit":    policy.Encode([]byte(`{"Id":"` + strings.Repeat("a", 20<<10-150) + `","Statement":` + deny + `}`)),
	} {
		if _, err := Grant(stored, "blog"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
		if after, err := Revoke(stored); err != nil || !bytes.Equal(after, stored) {
			t.Errorf("%s: revoked %.100q, %v", want, after, err)
		}
	}
}
