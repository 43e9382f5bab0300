package apitest

import (
	"encoding/xml"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/minio/minioadmin"
)

// documented returns the permissions of each route, as the manual states them.
func documented(t *testing.T) map[string]string {
	page, err := os.ReadFile("../../../../docs/reference/minio-admin.md")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ [^`]*)` \\| ([^|]*) \\|").FindAllStringSubmatch(string(page), -1) {
		all[row[1]] = row[2]
	}
	for route := range minioadmin.Routes() {
		if all[route] == "" {
			t.Errorf("the manual lacks %s", route)
		}
	}
	return all
}

func (c client) session() client {
	body := "Action=AssumeRole&Version=2011-06-15"
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, "http://"+c.cluster.Addrs(1).S3+"/", strings.NewReader(body))
	c.cluster.Must(err)
	r.Close = true
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	signature.Signer{AccessKeyID: c.id, Secret: c.secret, Region: "us-east-1"}.SignSTS(r, []byte(body), time.Now())
	resp, err := http.DefaultClient.Do(r)
	c.cluster.Must(err)
	defer resp.Body.Close()
	var issued struct {
		ID     string `xml:"AssumeRoleResult>Credentials>AccessKeyId"`
		Secret string `xml:"AssumeRoleResult>Credentials>SecretAccessKey"`
		Token  string `xml:"AssumeRoleResult>Credentials>SessionToken"`
	}
	c.cluster.Must(xml.NewDecoder(resp.Body).Decode(&issued))
	c.id, c.secret, c.token = issued.ID, issued.Secret, issued.Token
	return c
}

// The requests have a wrong payload hash, so an authorized one ends with that error, before it changes anything.
func TestEveryRouteNeedsItsDocumentedPermission(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	root.want("", "PUT add-canned-policy?name=no-keys", `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":["admin:CreateServiceAccount"]}]}`)
	user, boss := root.addUser("app", "readwrite"), root.addUser("boss", "consoleAdmin")
	everything := `,"policy":{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["admin:*"]}]}`
	for name, caller := range map[string]struct {
		client
		has string
	}{
		"root":                   {root, "access keys cluster"},
		"administrator":          {boss, "access keys cluster"},
		"user":                   {user, "keys self"},
		"user with a Deny":       {root.addUser("denied", "readwrite,no-keys"), ""},
		"user without a policy":  {root.addUser("nobody", ""), ""},
		"user's service account": {user.addKey("app-key", ""), ""},
		"user's session":         {user.session(), ""},
		"root's session":         {root.session(), "cluster"},
		"root's limited key":     {root.addKey("limited", everything), "cluster"},
		"root's expiring key":    {root.addKey("expiring", `,"expiration":"2999-01-01T00:00:00Z"`), "cluster"},
		"anonymous":              {root.as("", ""), ""},
	} {
		for route, needs := range documented(t) {
			want := "AccessDenied"
			if slices.ContainsFunc(strings.Fields(caller.has), func(p string) bool { return strings.Contains(needs, p) }) {
				want = "XAmzContentSHA256Mismatch"
			}
			if strings.Contains(needs, "self") {
				route += "?accessKey=" + caller.id
			}
			if r := caller.send(route, nil, signature.UnsignedPayload); r.code != want {
				t.Errorf("%s, %s: %d %s, want %s", name, route, r.status, r.body, want)
			}
		}
	}
}

func TestEveryRouteRefusesOrNamesAnUnknownParameter(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	for route := range documented(t) {
		r := root.send(route+"?unknown=1", nil, "")
		refused, named := r.status == http.StatusBadRequest && strings.Contains(r.body, "Unknown query parameter"), strings.HasSuffix(r.warning, `: unknown"`)
		if reads := strings.HasPrefix(route, "GET "); refused == reads || named != reads || r.status >= 500 {
			t.Errorf("%s: %+v", route, r)
		}
	}
}

func TestBadRequests(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	root.want("NotImplemented", "POST service?action=restart", "")
	root.as(root.id, "wrong").want("SignatureDoesNotMatch", "GET groups", "")
	root.want("EntityTooLarge", "PUT add-canned-policy?name=p", strings.Repeat(" ", 128<<10+1))
	root.want("XMinioAdminInvalidArgument", "DELETE remove-user?accessKey=a&accessKey=b", "")
	root.want("XMinioAdminConfigBadJSON", "PUT add-service-account", `{"onlyOnSundays":true}`)
	root.want("XMinioAdminConfigBadJSON", "PUT add-service-account", `{"name":"a","name":"b"}`)
	root.want("XMinioAdminConfigBadJSON", "PUT add-service-account", `{"description":"\ud800"}`)
	root.want("XMinioAdminInvalidSecretKey", "PUT add-user?accessKey=app", `{"secretKey":"short","status":"enabled"}`)
	root.want("XMinioAdminInvalidAccessKey", "PUT add-user?accessKey=a", `{"secretKey":"`+password+`","status":"enabled"}`)
	if r := root.send("PUT add-user?accessKey=app", []byte(`{"secretKey":"`+password+`","status":"enabled"}`), ""); r.code != "XMinioAdminConfigBadJSON" {
		t.Errorf("an unencrypted body: %+v", r)
	}
	if r := root.send("PUT add-canned-policy?name=p", []byte(filesPolicy), strings.Repeat("0", 64)); r.code != "XAmzContentSHA256Mismatch" {
		t.Errorf("a body that was not signed: %+v", r)
	}
	root.want("XMinioAdminNoSuchUser", "GET user-info?accessKey=app", "")
	root.want("XMinioAdminNoSuchPolicy", "GET info-canned-policy?name=p", "")
}
