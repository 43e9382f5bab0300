package mc

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniocrypt"
)

const filesPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::files/*"]}]}`

// adminShell returns a shell whose alias "s" has the secret "secret".
func adminShell(t *testing.T, handler http.HandlerFunc) shell {
	return newShell(t, "MC_HOST_s="+strings.Replace(serve(t, handler), "://", "://root:secret@", 1))
}

func TestAdminCommandsSendMinIOsRequests(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "p.json", filesPolicy)
	var got string
	sh := adminShell(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if plain, err := miniocrypt.Decrypt("secret", body); err == nil && r.Header.Get("Content-Type") == "application/octet-stream" {
			body = append([]byte("encrypted "), plain...)
		}
		got = strings.TrimSpace(r.Method + " " + strings.TrimPrefix(r.RequestURI, adminPrefix) + " " + string(body))
	})
	for line, want := range map[string]string{
		"user add s a+b password":     `PUT add-user?accessKey=a%2Bb encrypted {"secretKey":"password","status":"enabled"}`,
		"policy add s p p.json":       "PUT add-canned-policy?name=p " + filesPolicy,
		"policy set s p,q group=team": "PUT set-user-or-group-policy?isGroup=true&policyName=p%2Cq&userOrGroup=team",
		"policy unset s p,q user=app": `POST idp/builtin/policy/detach encrypted {"policies":["p","q"],"user":"app"}`,
		"policy attach s p q -g team": `POST idp/builtin/policy/attach encrypted {"group":"team","policies":["p","q"]}`,
		"group rm s team":             `PUT update-group-members {"group":"team","isRemove":true,"members":[]}`,
		"accesskey disable s key":     `POST update-service-account?accessKey=key encrypted {"newStatus":"off"}`,
		"user svcacct add s app --access-key key --secret-key password --policy p.json --expiry 2100-01-01T01:00:00+01:00": `PUT add-service-account ` +
			`encrypted {"targetUser":"app","accessKey":"key","secretKey":"password","policy":` + filesPolicy + `,"expiration":"2100-01-01T00:00:00Z"}`,
	} {
		if sh.ok("admin " + line); got != want {
			t.Errorf("%s sent\n%s, want\n%s", line, got, want)
		}
	}
}

func TestRefusedAdminCommandsSendNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "empty.json", `{"Version":"2012-10-17","Statement":[]}`)
	sh := adminShell(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) })
	for line, want := range map[string]string{
		"user add s app":                            "two lines in a pipe",
		"user list s/bucket":                        "whole server",
		"user list local":                           "has no key",
		"user sts info s key":                       "this form of mc admin user",
		"policy create s p missing.json":            "missing.json",
		"policy attach s p":                         "one user",
		"policy attach s p --user=":                 "one user",
		"policy attach s p --user a --user b":       "one user",
		"policy set s p app":                        "user=NAME",
		"accesskey create s --policy empty.json":    "no statements",
		"accesskey create s --policy=":              "invalid --policy",
		"accesskey create s --expiry tomorrow":      "write a date",
		"accesskey create s --expiry-duration -24h": "in the future",
	} {
		sh.fails("admin "+line, want)
	}
	if _, err := run(t.Context(), sh.environ, "admin", "accesskey", "create", "s", ""); err == nil {
		t.Error("an empty user got a key")
	}
}

func TestAdminResponses(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string // want is empty for a success
	}{
		{http.StatusBadRequest, `{"Code":"XMinioAdminPolicyChangeAlreadyApplied"}`, ""},
		{http.StatusNotFound, `{"Code":"XMinioAdminNoSuchUser","Message":"No such user."}`, "No such user. (XMinioAdminNoSuchUser)"},
		{http.StatusNotImplemented, `<Error><Code>NotImplemented</Code><Message>Use partctl.</Message></Error>`, "Use partctl."},
		{http.StatusForbidden, "a proxy's text", "403 Forbidden"},
		{http.StatusOK, "<html>a console</html>", "web page"},
	} {
		starting := true
		sh := adminShell(t, func(w http.ResponseWriter, _ *http.Request) {
			if starting {
				starting = false
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		})
		if line := "admin policy attach s p --user app"; c.want == "" {
			sh.ok(line)
		} else {
			sh.fails(line, c.want)
		}
	}
}
