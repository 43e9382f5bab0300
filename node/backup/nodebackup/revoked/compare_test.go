package revoked

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
)

func compared(version metadata.Version, backup, later metadata.Credentials) Result {
	c := newComparison(backup, version, nil)
	c.compare(&datadir.LaterRegistry{Credentials: later})
	return c.result()
}

func TestEndedSessionsAndEarlierExpiriesStay(t *testing.T) {
	user, key := metadata.User{ID: "usr-ann"}, metadata.AccessKey{ID: "key", User: "usr-ann", Sealed: []byte("secret")}
	backup := metadata.Credentials{Users: []metadata.User{user}, Keys: []metadata.AccessKey{key}}
	if r := compared(metadata.Version11, backup, backup); len(r.Revoked)+len(r.Amended.Users)+len(r.Amended.Keys) > 0 {
		t.Errorf("without changes: %+v", r)
	}
	user.Epoch, key.Expires = metadata.NewEpoch(), time.Unix(1700000000, 0)
	root := metadata.User{ID: "usr-root", Epoch: metadata.NewEpoch()} // it has no row in the backup
	r := compared(metadata.Version11, backup, metadata.Credentials{Users: []metadata.User{user, root}, Keys: []metadata.AccessKey{key}})
	if len(r.Revoked) > 0 || len(r.Amended.Users) != 2 || len(r.Amended.Keys) != 1 || !r.Amended.Keys[0].Expires.Equal(key.Expires) {
		t.Fatalf("%+v", r)
	}
	for _, u := range r.Amended.Users {
		if u.Disabled || u.Epoch == (metadata.User{}).Epoch {
			t.Errorf("%+v", u)
		}
	}
}

func TestAUserOfTheSameNameIsAnotherUser(t *testing.T) {
	bob := func(created int64) metadata.Credentials {
		return metadata.Credentials{Users: []metadata.User{{ID: "usr-bob", Created: time.Unix(created, 0)}}}
	}
	if r := compared(metadata.Version11, bob(1), bob(2)); len(r.Revoked) != 1 || !r.Amended.Users[0].Disabled {
		t.Errorf("%+v", r)
	}
}

func TestAnOldBackupDisablesTheKeysOfARevokedUser(t *testing.T) {
	keys := []metadata.AccessKey{{ID: "key", User: "usr-ann", Sealed: []byte("secret")}}
	r := compared(metadata.Version5, metadata.Credentials{Users: []metadata.User{{ID: "usr-ann"}}, Keys: keys},
		metadata.Credentials{Users: []metadata.User{{ID: "usr-ann", Disabled: true}}, Keys: keys})
	if len(r.Amended.Users) > 0 || len(r.Amended.Keys) != 1 || !r.Amended.Keys[0].Disabled {
		t.Errorf("%+v", r)
	}
}
