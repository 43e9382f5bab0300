package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

// In both APIs, objects and uploads belong to the user who created them.
func TestOwners(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	operator := cluster.Admin(1)
	user, err := admin.CreateUser.Call(t.Context(), operator, admin.UserQuery{Name: "William"})
	s.Must(err)
	key, err := admin.CreateKey.Call(t.Context(), operator, user.ID)
	s.Must(err)
	s.setByQingStor("bucket", "acl", fmt.Sprintf(`{"acl":[{"grantee":{"type":"user","id":%q},"permission":"WRITE"}]}`, user.ID))

	his := &signature.Signer{AccessKeyID: key.ID, Secret: key.Secret, Region: "x"}
	testwait.Until(s.T, "the user may write", func() bool {
		return s.do(request{method: "PUT", target: "/bucket/his", body: "hello", signer: his}).status == 200
	})
	s.must(request{method: "PUT", target: "/bucket/mine", body: "hello"}, 200)
	s.qingstor.AccessKeyID, s.qingstor.SecretAccessKey = key.ID, key.Secret
	testwait.Until(s.T, "the user may write by QingStor", func() bool {
		return s.qingstor.PutObject(t.Context(), "bucket", "qingstor", strings.NewReader("hello"), 5) == nil
	})
	if a := s.askQingStor(request{method: "POST", target: "/bucket/appended?append&position=0", body: "hello"}); a.status != 200 {
		t.Fatalf("append: %d %s", a.status, a.body)
	}

	owners := func(target string) string {
		t.Helper()
		list := decode[struct {
			Contents []struct {
				Key   string
				Owner struct{ ID string }
			}
		}](t, s.must(request{target: target}, 200))
		return fmt.Sprint(list.Contents)
	}
	want := fmt.Sprintf("[{appended {%s}} {his {%s}} {mine {usr-root}} {qingstor {%s}}]", user.ID, user.ID, user.ID)
	for _, target := range []string{"/bucket", "/bucket?list-type=2&fetch-owner=true"} {
		if got := owners(target); got != want {
			t.Errorf("%s: %s, want %s", target, got, want)
		}
	}
	if got := owners("/bucket?list-type=2"); got != "[{appended {}} {his {}} {mine {}} {qingstor {}}]" {
		t.Errorf("nobody asked: %s", got)
	}

	id := decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/upload?uploads", signer: his}, 200)).ID
	for _, target := range []string{"/bucket?uploads", "/bucket/upload?uploadId=" + id} {
		if got := s.must(request{target: target}, 200).body; !strings.Contains(got, "<Initiator><ID>"+user.ID) || !strings.Contains(got, "<Owner><ID>"+user.ID) {
			t.Errorf("%s: %s, want %s", target, got, user.ID)
		}
	}
}
