package apitest

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestFolderPermissions(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root := f.root()
	f.put(root, "files", "", "")
	reader := f.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "files", Prefix: "a*b/", Access: admin.ReadOnly}})
	writer := f.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "files", Prefix: "in/", Access: admin.WriteOnly}})
	custom := f.newKey(admin.KeyRequest{User: "usr-root", Scope: admin.Document(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": "s3:PutObject", "Resource": ["arn:aws:s3:::files/photos/*.jpg", "arn:aws:s3:::files/home/${aws:userid}/*"]},
		{"Effect": "Deny", "Action": "s3:*", "Resource": "arn:aws:s3:::files/photos/old/*"}]}`)})
	const nothing, writes = `{"write":false,"delete":false,"prefixes":[]}`, `{"write":true,"delete":false,"prefixes":[]}`
	for i, tc := range []struct {
		user         user
		prefix, want string
	}{
		{root, "", `{"write":true,"delete":true,"delete_versions":true,"tag":true,"abort":true,"prefixes":[]}`},
		{f.newUser("stranger"), "", nothing},
		{reader, "", `{"write":false,"delete":false,"prefixes":["a*b/"]}`},
		{writer, "in/", `{"write":true,"delete":false,"abort":true,"prefixes":[]}`},
		{writer, "out/", nothing},
		{custom, "photos/", writes},
		{custom, "photos/old/", nothing},
		{custom, "", `{"write":true,"delete":false,"prefixes":["home/usr-root/"]}`},
	} {
		if got := f.api(tc.user, "GET", "permissions?bucket=files&prefix="+tc.prefix, "").body; strings.TrimSpace(got) != tc.want {
			t.Errorf("case %d: %s, want %s", i, got, tc.want)
		}
	}
	f.want(404, f.api(root, "GET", "permissions?bucket=absent&prefix=", ""))
	f.want(400, f.api(root, "GET", "permissions?bucket=files&key=a", ""))
}
