package sts

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

func TestAssumeRole(t *testing.T) {
	f := newFixture(t)
	key := f.addKey(iam.KeySpec{User: "usr-ann", Bucket: "lake"})
	f.registry.SetHook(func(write bool) error {
		if write {
			t.Error("a session wrote to the registry")
		}
		return nil
	})
	r := f.call(key, form(assumeRole, "RoleSessionName", "job@1", "DurationSeconds", "900", "Policy", readPolicy))
	c := f.granted(r)
	want := assumedRoleUser{"arn:aws:sts::000000000000:assumed-role/ann/job@1", "usr-ann:job@1"}
	if r.XMLName.Local != "AssumeRoleResponse" || r.Result.XMLName.Local != "AssumeRoleResult" || *r.Result.AssumedRoleUser != want ||
		c.Expiration != f.now.Add(15*time.Minute).UTC().Format(time.RFC3339) {
		t.Errorf("response %s", r.body)
	}
	line, err := json.Marshal(f.logged)
	f.must(err)
	if a := f.logged; a.Op != "AssumeRole" || a.User != "usr-ann" || a.AccessKey != c.AccessKeyID || a.ParentKey != key.AccessKeyID || a.Session != "job@1" ||
		strings.Contains(string(line), c.SessionToken) || strings.Contains(string(line), c.SecretAccessKey) {
		t.Errorf("access log %s", line)
	}

	got, err := f.otherNode(ring(t, 1)).SessionCredential(t.Context(), c.AccessKeyID, c.SessionToken)
	f.must(err)
	if got.Owner != "usr-ann" || got.Secret != c.SecretAccessKey || got.Identity.Scope == nil || got.Identity.Session == nil {
		t.Errorf("the session lacks its user or a limit: %+v", got.Identity)
	}
	if parent, _, err := f.iam.Credential(t.Context(), key.AccessKeyID); err != nil || parent.Identity.Session != nil {
		t.Errorf("the session policy reached the parent key (%v)", err)
	}
	if who := f.callAs(c, form(getCallerIdentity)).Result; who.ARN != want.ARN || who.UserID != want.ID || who.Account != account {
		t.Errorf("GetCallerIdentity of the session = %+v", who)
	}
	for arn, by := range map[string]signature.Signer{"arn:aws:iam::000000000000:user/usr-ann": key, "arn:aws:iam::000000000000:user/usr-root": root} {
		if who := f.call(by, form(getCallerIdentity)).Result; who.ARN != arn {
			t.Errorf("GetCallerIdentity = %+v, want %s", who, arn)
		}
	}
	f.refused(f.callAs(c, form(assumeRole)), accessDenied)
	f.now = f.now.Add(15 * time.Minute)
	f.refused(f.callAs(c, form(getCallerIdentity)), expiredToken)
}

// sizedPolicy returns a valid policy of exactly n bytes.
func sizedPolicy(n int) string {
	const statement = `{"Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::b/%s"},`
	var more string
	for n-len(readPolicy)-len(more) > 400 {
		more += fmt.Sprintf(statement, strings.Repeat("<", 200))
	}
	more += fmt.Sprintf(statement, strings.Repeat("a", n-len(readPolicy)-len(more)-len(statement)+len("%s")))
	return strings.Replace(readPolicy, "[", "["+more, 1)
}

const denyDecrypt = `{"Statement":[{"Effect":"Deny","Action":"kms:Decrypt","Resource":"*"}]}`

func TestParameters(t *testing.T) {
	f := newFixture(t)
	f.addRole(nil)
	f.addKey(iam.KeySpec{User: "usr-ann"})
	for _, pairs := range [][]string{
		{},
		{"RoleArn", "arn:xxx:xxx:xxx:xxxx"},
		{"RoleArn", RoleARN("any")},
		{"RoleArn", "readonly"},
		{"RoleArn", RoleARN("readonly"), "Policy", readPolicy},
		{"RoleArn", "arn:aws:iam::1:role/ann", "Policy", readPolicy}, // a user, which the caller does not become
		{"RoleArn", "", "RoleSessionName", ""},
		{"DurationSeconds", "43200"},
		{"Policy", "\ufeff\r\n" + readPolicy + strings.Repeat(" ", 8<<10)},
		{"Policy", sizedPolicy(maxPolicy), "RoleSessionName", strings.Repeat("n", 64)},
		{"ExternalId", "id", "Tags.member.1.Key", "k", "Tags.member.1.Value", "v", "TransitiveTagKeys.member.1", "k", "PolicyArns", ""},
	} {
		c := f.assume(root, pairs...)
		if f.check(f.service, c, nil); f.logged.User != iam.Root {
			t.Errorf("%.80q: a session of %s", pairs, f.logged.User)
		}
	}
	for body, want := range map[string]code{
		"":                      invalidAction,
		"Action=AssumeRole":     invalidAction,
		form("GetSessionToken"): invalidAction,
		form(assumeRole, "Version", "2010-05-08"):                                invalidAction,
		form(assumeRole) + "&Action=Other":                                       validationError,
		form(assumeRole) + "&Policy=%zz":                                         validationError,
		form(assumeRole) + strings.Repeat("&", maxParameters):                    validationError,
		form(assumeRole, "ExternalId", strings.Repeat("x", maxBody)):             validationError,
		form(assumeRole, "DurationSeconds", "899"):                               validationError,
		form(assumeRole, "DurationSeconds", "-86400"):                            validationError,
		form(assumeRole, "DurationSeconds", "1h"):                                validationError,
		form(assumeRole, "RoleSessionName", "a"):                                 validationError,
		form(assumeRole, "RoleSessionName", "name\n"):                            validationError,
		form(assumeRole, "RoleArn", strings.Repeat("a", maxRoleARN+1)):           validationError,
		form(assumeRole, "RoleArn", RoleARN("readonly")):                         accessDenied,
		form(assumeRole, "RoleArn", RoleARN("readonly/any")):                     accessDenied,
		form(assumeRole, "RoleArn", "arn:aws:iam::1:Role/readonly"):              accessDenied,
		form(assumeRole, "RoleArn", RoleARN("ann")):                              accessDenied,
		form(assumeRole, "RoleArn", RoleARN("path/readonly")):                    accessDenied,
		form(assumeRole, "RoleArn", RoleARN("read only")):                        accessDenied,
		form(assumeRole, "RoleArn", RoleARN(strings.Repeat("r", 65))):            accessDenied,
		form(assumeRole, "RoleArn", "arn:aws:iam:1:role/readonly"):               accessDenied,
		form(assumeRole, "Policy", denyDecrypt):                                  malformedPolicyDocument,
		form(assumeRole, "RoleArn", "arn:aws:iam::1:role/path/reader"):           accessDenied,
		form(assumeRole, "PolicyArns.member.1.arn", "arn:aws:iam::aws:policy/A"): validationError,
		form(assumeRole, "policy", readPolicy):                                   validationError,
		form(assumeRole, "Policy.member.1", readPolicy):                          validationError,
		form(assumeRole, "Policy", " "):                                          validationError,
		form(assumeRole, "Policy", "{"):                                          malformedPolicyDocument,
		form(assumeRole, "Policy", "null"):                                       malformedPolicyDocument,
		form(assumeRole, "Policy", `{"Version":"2012-10-17","Statement":[]}`):    malformedPolicyDocument,
		form(assumeRole, "Policy", sizedPolicy(maxPolicy+1)):                     packedPolicyTooLarge,
		form(getCallerIdentity, "Policy", readPolicy):                            validationError,
	} {
		t.Run(fmt.Sprintf("%.70s", body), func(t *testing.T) {
			f.TB = t
			f.refused(f.call(root, body), want)
		})
	}
}

// A policy in which everything is ignored must allow nothing, and not count as no policy.
func TestPolicyWithoutS3ActionsIsStillALimit(t *testing.T) {
	f := newFixture(t)
	c := f.assume(root, "Policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"kms:Decrypt","Resource":"*"}]}`)
	if got, err := f.service.SessionCredential(t.Context(), c.AccessKeyID, c.SessionToken); err != nil || got.Identity.Session == nil {
		t.Errorf("the session has no limit (%v)", err)
	}
}

func TestSignatures(t *testing.T) {
	f := newFixture(t)
	body := form(assumeRole)
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		r := httptest.NewRequest(method, "/?"+body, nil)
		root.SignSTS(r, nil, f.now)
		f.granted(f.send(r))
	}
	signed := func(change func(*http.Request)) reply {
		r := post(body)
		change(r)
		return f.send(r)
	}
	f.refused(signed(func(*http.Request) {}), missingAuthentication)
	f.refused(signed(func(r *http.Request) { root.Sign(r, signature.UnsignedPayload, f.now) }), incompleteSignature) // for s3
	f.refused(signed(func(r *http.Request) { r.Header.Set("Authorization", "AWS ROOTKEY:abc") }), incompleteSignature)
	f.refused(signed(func(r *http.Request) { root.SignSTS(r, []byte(form(assumeRole, "Policy", readPolicy)), f.now) }), signatureDoesNotMatch)
	f.refused(signed(func(r *http.Request) { root.SignSTS(r, nil, f.now) }), signatureDoesNotMatch)
	f.refused(signed(func(r *http.Request) { root.SignSTS(r, []byte(body), f.now.Add(-time.Hour)) }), signatureDoesNotMatch)
	f.refused(f.call(signature.Signer{AccessKeyID: "UNKNOWN"}, body), invalidClientTokenID)
	f.refused(f.call(signature.Signer{AccessKeyID: root.AccessKeyID, Secret: "wrong"}, body), signatureDoesNotMatch)
	if f.logged.User != "" {
		t.Errorf("a wrong signature is logged as %s", f.logged.User)
	}
	c := f.assume(root)
	f.refused(f.callAs(&credentials{root.AccessKeyID, root.Secret, c.SessionToken, ""}, body), invalidClientTokenID)
	wrong := f.callAs(&credentials{c.AccessKeyID, "wrong", c.SessionToken, ""}, form(getCallerIdentity))
	if f.refused(wrong, signatureDoesNotMatch); strings.Contains(wrong.body, c.SessionToken) {
		t.Error("the error shows the token")
	}
}

func TestLongDurationsAreShortened(t *testing.T) {
	f := newFixture(t)
	for _, seconds := range []string{"43201", "86400", "31536000", "18446744074"} {
		if c := f.assume(root, "DurationSeconds", seconds); c.Expiration != f.now.Add(12*time.Hour).UTC().Format(time.RFC3339) {
			t.Errorf("a session of %s seconds ends at %s", seconds, c.Expiration)
		}
	}
}

func TestWebIdentity(t *testing.T) {
	f := newFixture(t)
	ask := func(pairs ...string) reply {
		return f.send(post(form(assumeRoleWithWebIdentity, append([]string{"WebIdentityToken", "good\n"}, pairs...)...)))
	}
	f.refused(ask(), invalidIdentityToken)
	claims := map[string]string{"sub": "pod"}
	f.addRole(claims)
	r := ask("RoleArn", "arn:aws:iam::123456789012:role/reader", "RoleSessionName", "web")
	c := f.granted(r)
	if got := r.Result; got.Subject != "pod" || got.Audience != "partstore" || got.Provider != "https://idp.test" || f.logged.Subject != "pod" ||
		got.AssumedRoleUser.ARN != "arn:aws:sts::000000000000:assumed-role/reader/web" || c.Expiration != f.now.Add(30*time.Minute).UTC().Format(time.RFC3339) {
		t.Errorf("response %s", r.body)
	}
	got, err := f.service.SessionCredential(t.Context(), c.AccessKeyID, c.SessionToken)
	f.must(err)
	if got.Owner != "usr-reader" || !got.Identity.Restricted || got.Identity.Claims["sub"] != "pod" {
		t.Errorf("session of %s: %+v", got.Owner, got.Identity)
	}
	if long := f.granted(ask("DurationSeconds", "86400")); long.Expiration != c.Expiration {
		t.Errorf("the session ends at %s, want the role's limit %s", long.Expiration, c.Expiration)
	}
	f.refused(ask("RoleArn", "reader"), validationError)
	f.refused(ask("RoleArn", "arn:aws:iam::1:role/other"), accessDenied)
	f.refused(ask("WebIdentityToken", "bad"), invalidIdentityToken)
	f.refused(ask("WebIdentityToken", ""), validationError)
	f.refused(ask("WebIdentityToken", strings.Repeat("a", maxIdentityToken+1)), validationError)
	claims["long"] = strings.Repeat("a", 2<<10)
	f.refused(ask("Policy", sizedPolicy(maxPolicy)), packedPolicyTooLarge)

	f.must(f.iam.UpdateUser(t.Context(), "usr-reader", func(u *metadata.User) error {
		u.Trust.Rules = metadata.NewTrustRules(map[string]string{"sub": "other"})
		return nil
	}))
	f.check(f.service, c, errRevokedToken)
	f.must(f.iam.SetUser(t.Context(), "usr-reader", true))
	f.refused(ask(), accessDenied)
	f.refused(f.call(root, form(assumeRole, "RoleArn", "arn:aws:iam::1:role/reader")), accessDenied)
}

func TestUnavailable(t *testing.T) {
	old := fixtureAt(t, metadata.Version7-1)
	old.refused(old.call(root, form(assumeRole)), serviceUnavailable)
	old.refused(old.send(post(form(assumeRoleWithWebIdentity, "WebIdentityToken", "good"))), serviceUnavailable)

	f := newFixture(t)
	c := f.assume(root)
	f.check(f.service, c, nil)
	f.registry.SetHook(func(bool) error { return metadata.ErrUnavailable })
	f.refused(f.call(root, form(assumeRole)), serviceUnavailable)
	f.check(f.service, c, metadata.ErrUnavailable)
	f.registry.SetHook(nil)

	f.clockErr = errors.Join(metadata.ErrUnavailable, errors.New("wrong clock"))
	f.refused(f.call(root, form(assumeRole)), serviceUnavailable)
	f.check(f.service, c, metadata.ErrUnavailable)
	f.clockErr = nil

	f.service.Ring = nil
	f.refused(f.call(root, form(assumeRole)), notImplemented)
}

func TestRoute(t *testing.T) {
	const formType = "application/x-www-form-urlencoded"
	for _, tc := range []struct {
		method, target, contentType string
		want                        bool
	}{
		{"POST", "/", formType, true},
		{"POST", "/", "Application/X-WWW-Form-Urlencoded ; charset=utf-8", true},
		{"POST", "/?Action=AssumeRole", "", true},
		{"GET", "/?Version=2011-06-15&Action=GetCallerIdentity", "", true},
		{"GET", "/", formType, false},
		{"GET", "/?prefix=Action=", "", false},
		{"POST", "/?delete", formType, false},
		{"POST", "/", "multipart/form-data; boundary=b", false},
		{"POST", "/bucket?Action=AssumeRole", formType, false},
		{"PUT", "/?Action=AssumeRole", formType, false},
	} {
		r := httptest.NewRequest(tc.method, tc.target, nil)
		r.Header.Set("Content-Type", tc.contentType)
		w := httptest.NewRecorder()
		Route(http.HandlerFunc(ServeStarting), http.NotFoundHandler())(w, r)
		if got := w.Code == http.StatusServiceUnavailable && strings.Contains(w.Body.String(), "<ErrorResponse"); got != tc.want {
			t.Errorf("%+v: %d %s", tc, w.Code, w.Body)
		}
	}
}
