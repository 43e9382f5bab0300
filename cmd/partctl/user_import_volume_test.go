package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/node/admin"
)

func testUserImportFromVolume(n realNode) {
	w := volumetest.New(n.t, volumetest.Options{KMSKey: volumetest.KMSKey})
	for name, policies := range map[string]string{"uploader": "writeonly", "limited": "writeonly,lost"} {
		w.PutConfig("config/iam/users/"+name+"/identity.json", []byte(`{"version":1,"credentials":{"accessKey":"`+name+`","secretKey":"password","status":"on"}}`))
		w.PutConfig("config/iam/policydb/users/"+name+".json", []byte(`{"policy":"`+policies+`"}`))
	}
	w.PutConfig("config/iam/format.json", []byte(`{"version":1}`))
	n.want(1, "not a MinIO volume", "user import", n.t.TempDir())
	n.want(1, "MINIO_KMS_SECRET_KEY", "user import", w.Dir)

	env := map[string]string{
		addressEnv: "http://" + n.cluster.Addrs(1).Admin, "MINIO_KMS_SECRET_KEY_FILE": n.file(volumetest.KMSKey + "\n"), "MINIO_ROOT_USER_FILE": "access_key",
	}
	var out bytes.Buffer
	status := run(n.t.Context(), []string{"user", "import", w.Dir}, &out, &out, func(name string) string { return env[name] })
	if status != 3 || !strings.Contains(out.String(), `user "limited": its policy "lost" is missing`) {
		n.t.Fatalf("status %d: %s", status, &out)
	}
	n.must("bucket create uploads")
	for id, want := range map[string]int{"uploader": 200, "limited": 403} {
		n.wantS3(want, admin.NewKey{Key: admin.Key{ID: id}, Secret: "password"}, "PUT /uploads/a", "")
	}
}

func TestMinIORootKeyComesFromOnePairOfVariables(t *testing.T) {
	for set, want := range map[string][2]string{
		"ROOT_USER ROOT_PASSWORD ACCESS_KEY SECRET_KEY": {"ROOT_USER", "ROOT_PASSWORD"},
		"ROOT_USER ACCESS_KEY SECRET_KEY":               {"ACCESS_KEY", "SECRET_KEY"},
		"ROOT_PASSWORD ACCESS_KEY SECRET_KEY":           {"ACCESS_KEY", "SECRET_KEY"},
		"ROOT_USER SECRET_KEY":                          {"ROOT_USER", ""},
		"SECRET_KEY":                                    {"", "SECRET_KEY"},
	} {
		env := map[string]string{}
		for name := range strings.FieldsSeq(set) {
			env["MINIO_"+name] = name
		}
		user, password, err := minioRootKey(func(name string) string { return env[name] })
		if got := [2]string{user, password}; err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", set, got, err, want)
		}
	}
}
