package apitest

import (
	"net/url"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

const enabledUser = `{"secretKey":"` + password + `","status":"enabled"}`

func TestDetachIncludesPartstoresPolicyOfThatName(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	_, err := root.cluster.Admin(1).AddUser(t.Context(), admin.UserRequest{Name: "eve", Policies: []string{"readonly", "readwrite"}})
	root.cluster.Must(err)
	root.want("", detach, `{"policies":["readwrite"],"user":"eve"}`)
	root.shows("GET user-info?accessKey=eve", `"policyName":"partstore:readonly"`, `"status":"enabled"`)
}

func TestAGroupIsDisabledOnlyWhileItsPolicyDenies(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	root.want("", "PUT update-group-members", `{"group":"g"}`)
	root.want("", "PUT set-group-status?group=g&status=disabled", "")
	const allow = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]}]}`
	_, err := root.cluster.Admin(1).PutPolicy(t.Context(), "minio-disabled-group", admin.Document(allow))
	root.cluster.Must(err)
	root.shows("GET group?group=g", `"status":"enabled"`, `"policy":"minio-disabled-group"`)
	root.want("", "PUT set-group-status?group=g&status=disabled", "")
	root.shows("GET group?group=g", `"status":"disabled"`, `"policy":""`)
}

func TestADisabledPasswordKeyIsADisabledUser(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	bob := root.addUser("bob", "readwrite")
	for route, body := range map[string]string{"PUT set-user-status?accessKey=bob&status=enabled": "", "PUT add-user?accessKey=bob": enabledUser} {
		root.cluster.Must(root.cluster.Admin(1).SetKey(t.Context(), "bob", true))
		bob.s3(403, "PUT", "/files/a")
		root.shows("GET user-info?accessKey=bob", `"status":"disabled"`)
		root.shows("GET list-users", `"status":"disabled"`)
		root.want("", route, body)
		root.shows("GET user-info?accessKey=bob", `"status":"enabled"`)
		bob.s3(200, "PUT", "/files/a")
	}
}

func TestTakenAndInvalidUserNames(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	_, err := root.cluster.Admin(1).AddUser(t.Context(), admin.UserRequest{Name: "ten"})
	root.cluster.Must(err)
	root.want("XMinioInvalidIAMCredentials", "PUT add-user?accessKey=ten", enabledUser)
	root.want("XMinioAdminNoSuchUser", "GET user-info?accessKey=ten", "")

	for _, name := range []string{"_ab", "a+b", strings.Repeat("a", 65), iam.SessionKeyPrefix + "a"} {
		body := root.want("XMinioAdminInvalidAccessKey", "PUT add-user?accessKey="+url.QueryEscape(name), enabledUser)
		if !strings.Contains(body, "3 to 64 ASCII letters, digits and ._-@, and start with a letter or digit") {
			t.Errorf("%s: %s", name, body)
		}
	}
	root.want("", "PUT add-user?accessKey=0._-@"+strings.Repeat("a", 59), enabledUser)
}
