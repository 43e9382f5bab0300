package minioiam

import (
	"context"
	"errors"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

var errKilled = errors.New("killed")

// killedRegistry fails after a number of writes. The last write is applied, but its caller does not learn that.
type killedRegistry struct {
	iam.Registry
	left *int
}

func (r killedRegistry) after(err error) error {
	if *r.left--; err == nil && *r.left == 0 {
		return errKilled
	}
	return err
}

func (r killedRegistry) CreatePolicy(ctx context.Context, p metadata.NamedPolicy) error {
	return r.after(r.Registry.CreatePolicy(ctx, p))
}

func (r killedRegistry) CreateUserGroup(ctx context.Context, g metadata.UserGroup) error {
	return r.after(r.Registry.CreateUserGroup(ctx, g))
}

func (r killedRegistry) CreateUser(ctx context.Context, u metadata.User) error {
	return r.after(r.Registry.CreateUser(ctx, u))
}

func (r killedRegistry) CreateKey(ctx context.Context, k metadata.AccessKey) error {
	return r.after(r.Registry.CreateKey(ctx, k))
}

func TestAnImportCompletesAfterAKillAtEachWrite(t *testing.T) {
	changes := files{
		"users": `{"ann":{"secretKey":"password","status":"enabled"},"bob":{"secretKey":"password","status":"disabled"}}`,
		"svcaccts": `{"app":{"parent":"ann","secretKey":"password","status":"off","expiration":"2020-01-01T00:00:00.5+02:00","sessionPolicy":` + everything + `},
			"job":{"parent":"root-key","secretKey":"password","status":"on"}}`,
	}
	const writes = 9 // a policy, a group, three users with root, and four keys
	for n := 1; n <= writes; n++ {
		s, left := newService(t), n
		killed := &iam.Service{Registry: killedRegistry{s.Registry, &left}, Ring: s.Ring, RootKeyID: s.RootKeyID}
		if _, err := Import(t.Context(), killed, export(changes)); !errors.Is(err, errKilled) {
			t.Fatalf("write %d: %v", n, err)
		}
		wantSkipped(t, s, changes, "")
		if result, err := Import(t.Context(), s, export(changes)); err != nil || result.Count(admin.ImportUnchanged) != 6 {
			t.Errorf("after a kill at write %d: %+v, %v", n, result, err)
		}
	}
}

func TestItemsThatAnExportLeftOutAreNamed(t *testing.T) {
	result, err := Import(t.Context(), newService(t), export(files{"left_out": `{"user/a/b":"it is damaged"}`}))
	if err != nil {
		t.Fatal(err)
	}
	if last := result.Items[len(result.Items)-1]; last.Kind != "user" || last.Name != "a/b" || last.Result != admin.ImportSkipped || last.Notes[0] != "it is damaged" {
		t.Errorf("%+v", last)
	}
}
