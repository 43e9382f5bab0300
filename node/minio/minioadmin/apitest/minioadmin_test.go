package apitest

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

const attach, detach = "POST idp/builtin/policy/attach", "POST idp/builtin/policy/detach"

func TestUsersAndPolicies(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	for _, attached := range []string{"", "XMinioAdminPolicyChangeAlreadyApplied"} { // a script runs at every start
		root.want("", "PUT add-user?accessKey=app", `{"secretKey":"`+password+attached+`","status":"enabled"}`)
		root.want("", "PUT add-canned-policy?name=files", filesPolicy)
		root.want(attached, attach, `{"policies":["files"],"user":"app"}`)
	}
	app := root.as("app", password+"XMinioAdminPolicyChangeAlreadyApplied")
	app.s3(200, "PUT", "/files/a")
	app.s3(403, "PUT", "/other/a")
	root.as("app", password).s3(403, "GET", "/files/a")
	root.shows("GET info-canned-policy?name=files&v=2", filesPolicy)
	root.shows("GET list-canned-policies", `"files":`, `"readonly":`)
	root.want("XMinioIAMPolicyInUse", "DELETE remove-canned-policy?name=files", "")
	root.want("XMinioAdminNoSuchPolicy", attach, `{"policies":["readwrite","missing"],"user":"app"}`)
	root.want("XMinioAdminInvalidArgument", "PUT add-canned-policy?name=minio-readonly", filesPolicy)

	reader := root.addUser("reader", "readonly")
	reader.s3(200, "GET", "/files/a")
	reader.s3(403, "GET", "/files")
	root.shows("GET list-users", `"app":{"policyName":"files"`, `"reader":{"policyName":"readonly"`)
	root.shows("GET idp/builtin/policy-entities", `"policy":"readonly","users":["reader"]`)
	root.want("", detach, `{"policies":["readonly"],"user":"reader"}`)
	reader.s3(403, "GET", "/files/a")

	key := app.addKey("app-key", "")
	root.want("", "PUT set-user-status?accessKey=app&status=disabled", "")
	key.s3(403, "GET", "/files/a")
	root.want("", "DELETE remove-user?accessKey=app", "")
	root.want("XMinioAdminNoSuchUser", "DELETE remove-user?accessKey=app", "")
	root.want("XMinioInvalidIAMCredentials", "GET info-service-account?accessKey=app-key", "")

	events, err := root.cluster.Admin(1).Events(t.Context(), 100)
	root.cluster.Must(err)
	if text := fmt.Sprint(events); !strings.Contains(text, `delete user id="usr-app" (MinIO admin API, user "usr-root"`) || strings.Contains(text, password) {
		t.Errorf("events: %s", text)
	}
}

func TestGroups(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	app := root.addUser("app", "writeonly")
	root.want("XMinioAdminNoSuchUser", "PUT update-group-members", `{"group":"g","members":["app","missing"]}`)
	root.want("XMinioAdminNoSuchGroup", "GET group?group=g", "")
	root.want("", "PUT update-group-members", `{"group":"g","members":["app"]}`)
	root.want("", "PUT set-group-status?group=g&status=disabled", "")
	root.want("", "PUT set-user-or-group-policy?isGroup=true&userOrGroup=g&policyName=readonly", "")
	root.shows("GET group?group=g", `"members":["app"]`, `"policy":"readonly"`, `"status":"disabled"`)
	app.s3(403, "PUT", "/files/a")
	app.want("AccessDenied", "GET list-service-accounts", "")
	root.want("", "PUT set-group-status?group=g&status=enabled", "")
	app.s3(200, "PUT", "/files/a")
	app.s3(200, "GET", "/files/a")
	root.want("XMinioAdminGroupNotEmpty", "PUT update-group-members", `{"group":"g","isRemove":true}`)
	root.want("", "PUT update-group-members", `{"group":"g","members":["app"],"isRemove":true}`)
	root.want("", "PUT update-group-members", `{"group":"g","isRemove":true}`)
	root.shows("GET groups", "[]")
}

func TestUsersManageOnlyTheirOwnKeys(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	app, other := root.addUser("app", "readwrite"), root.addUser("other", "readwrite")
	key := app.addKey("app-key", `,"name":"n","description":"a: b","policy":`+filesPolicy)
	key.s3(200, "PUT", "/files/a")
	key.s3(403, "PUT", "/other/a")
	app.shows("GET info-service-account?accessKey=app-key", `"parentUser":"app"`, `"name":"n","description":"a: b"`, `\"Principal\"`)
	root.shows("GET list-access-keys-bulk?all=true&listType=all", `"accessKey":"app-key"`, `"other":{"serviceAccounts":null`)

	const notFound = "XMinioInvalidIAMCredentials"
	other.want(notFound, "GET info-service-account?accessKey=app-key", "")
	other.want(notFound, "POST update-service-account?accessKey=app-key", `{"newSecretKey":"another-long-password"}`)
	other.want(notFound, "DELETE delete-service-account?accessKey=app-key", "")
	other.want("AccessDenied", "GET list-service-accounts?user=app", "")
	other.want("AccessDenied", "GET list-access-keys-bulk?all=true", "")
	other.want("AccessDenied", "GET user-info?accessKey=app", "")
	other.want("AccessDenied", "PUT add-service-account", `{"targetUser":"`+root.id+`"}`)
	other.want("XMinioIAMServiceAccountNotAllowed", "PUT add-service-account", `{"accessKey":"app-key"}`)
	root.want(notFound, "DELETE delete-service-account?accessKey=app", "") // a password is no service account
	root.want(notFound, "PUT add-user?accessKey=app-key", `{"secretKey":"`+password+`","status":"enabled"}`)

	app.want("", "POST update-service-account?accessKey=app-key", `{"newSecretKey":"another-long-password"}`)
	key = key.as(key.id, "another-long-password")
	key.s3(200, "PUT", "/files/a")
	key.s3(403, "PUT", "/other/a")
	app.want("", "POST update-service-account?accessKey=app-key", `{"newStatus":"off"}`)
	key.s3(403, "PUT", "/files/a")
	app.want("", "DELETE delete-service-account?accessKey=app-key", "")
	app.shows("GET list-service-accounts", `"accounts":null`)

	app.want("", "PUT add-user?accessKey=app", `{"secretKey":"another-long-password","status":"enabled"}`)
	app.s3(403, "PUT", "/files/a")
}

func TestQuotaAndInfo(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	root.want("", "PUT set-bucket-quota?bucket=files", `{"quota":1000,"quotatype":"hard"}`)
	root.want("XMinioAdminInvalidArgument", "PUT set-bucket-quota?bucket=files", `{"quota":5,"quotatype":"fifo"}`)
	root.want("NoSuchBucket", "PUT set-bucket-quota?bucket=missing", `{"quota":5}`)
	root.shows("GET get-bucket-quota?bucket=files", `"quota":1000`)
	root.want("", "PUT set-bucket-quota?bucket=files", `{"quota":0}`)
	root.shows("GET get-bucket-quota?bucket=files", `"quota":0`)
	root.shows("GET info", `"buckets":{"count":3}`, `"onlineDisks":1`, `"standardSCParity":0`, `"state":"online"`)
}

func TestEncryptedRequestsShareASmallBudget(t *testing.T) {
	testtier.Gate(t)
	root := start(t)
	var all sync.WaitGroup
	for range 6 {
		all.Go(func() {
			if r := root.send("GET list-users", make([]byte, 100<<10), ""); r.status != 200 {
				t.Errorf("%+v", r)
			}
		})
	}
	all.Wait()
}
