package sts

import (
	"bytes"
	"encoding/binary"
	"errors"
	"net/http"
	"testing"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
)

// No input opens as a session, except the token that was issued. The checksum is corrected, so
// that inputs reach the decryption.
func FuzzToken(f *testing.F) {
	node := newFixture(f)
	c := node.assume(root, "Policy", readPolicy)
	issued, err := tokenEncoding.DecodeString(c.SessionToken)
	node.must(err)
	f.Add(issued[:len(issued)-checksumSize])
	f.Add(issued[:headerSize+1])
	f.Add([]byte("not a token"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		summed := binary.BigEndian.AppendUint32(bytes.Clone(raw), node.service.checksum(c.AccessKeyID, raw))
		for _, token := range []string{string(raw), tokenEncoding.EncodeToString(summed)} {
			x, err := node.service.open(sealing.SessionToken, c.AccessKeyID, token, node.now)
			// Each fuzzing process issues its own token.
			if err == nil && x.Secret != c.SecretAccessKey || (err == nil) != (token == c.SessionToken) {
				t.Errorf("open(%q): %v", token, err)
			}
			if err != nil && !errors.As(err, new(*signature.Error)) && !errors.Is(err, metadata.ErrUnavailable) {
				t.Errorf("open(%q) is an internal error: %v", token, err)
			}
		}
	})
}

// A request is either the client's error, or gives a token that opens with the same policy.
func FuzzRequest(f *testing.F) {
	node := newFixture(f)
	f.Add("", form(assumeRole, "Policy", readPolicy, "DurationSeconds", "900", "RoleSessionName", "job", "Tags.member.1.Key", "k"))
	f.Add(form(assumeRoleWithWebIdentity), "WebIdentityToken=a.b.c&RoleArn=arn:aws:iam::1:role/a/b")
	f.Add(form(getCallerIdentity), "")
	f.Fuzz(func(t *testing.T, query, body string) {
		var a action
		var r request
		p, err := parseParameters(query, []byte(body))
		if err == nil {
			a, err = p.action()
		}
		if err == nil {
			r, err = p.request(a)
		}
		if err != nil {
			if got := refusalOf(err); got.code.status != http.StatusBadRequest {
				t.Fatalf("%v is not a client error", err)
			}
			return
		}
		x, err := node.service.newSession(metadata.User{ID: "usr-ann"}, r, defaultDuration)
		if err != nil {
			t.Fatal(err)
		}
		token, err := node.service.seal(sealing.SessionToken, x)
		if err != nil {
			t.Fatal(err)
		}
		got, err := node.service.open(sealing.SessionToken, x.keyID, token, node.now)
		if _, limited := p["Policy"]; err != nil || limited != (got.limit != nil) || !bytes.Equal(got.Policy, r.policy) || got.Name != x.Name {
			t.Fatalf("opened %+v, %v; sealed %+v", got, err, x)
		}
	})
}
