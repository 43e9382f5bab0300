package main

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// fakeAccess is a service with users and keys.
type fakeAccess struct {
	testadmin.Cluster
	userList []admin.User
	keyList  []admin.Key
	lost     int
	others   []admin.NodeRef
}

func (f *fakeAccess) Users(context.Context) ([]admin.User, error) { return f.userList, nil }

func (f *fakeAccess) CreateUser(_ context.Context, id, name string) (admin.User, error) {
	if id == "" {
		id = "usr-0123"
	}
	u := admin.User{ID: id, Name: name, Created: time.Unix(1700000000, 0).UTC()}
	f.userList = append(f.userList, u)
	return u, nil
}

func (f *fakeAccess) DeleteUser(_ context.Context, id string) error {
	if slices.ContainsFunc(f.keyList, func(k admin.Key) bool { return k.User == id }) {
		return metadata.ErrUserInUse
	}
	f.userList = slices.DeleteFunc(f.userList, func(u admin.User) bool { return u.ID == id })
	return nil
}

func (f *fakeAccess) Keys(context.Context) ([]admin.Key, error) { return f.keyList, nil }

func (f *fakeAccess) CreateKey(_ context.Context, user string) (admin.NewKey, error) {
	if !slices.ContainsFunc(f.userList, func(u admin.User) bool { return u.ID == user }) {
		return admin.NewKey{}, metadata.ErrUserNotFound
	}
	k := admin.Key{ID: "KEY" + string(rune('1'+len(f.keyList))), User: user, Stale: true}
	f.keyList = append(f.keyList, k)
	return admin.NewKey{Key: k, Secret: "the secret"}, nil
}

func (f *fakeAccess) key(id string) int {
	return slices.IndexFunc(f.keyList, func(k admin.Key) bool { return k.ID == id })
}

func (f *fakeAccess) SetKey(_ context.Context, id string, disabled bool) error {
	i := f.key(id)
	if i < 0 {
		return metadata.ErrKeyNotFound
	}
	f.keyList[i].Disabled = disabled
	return nil
}

func (f *fakeAccess) DeleteKey(_ context.Context, id string) error {
	i := f.key(id)
	if i < 0 {
		return metadata.ErrKeyNotFound
	}
	f.keyList = slices.Delete(f.keyList, i, i+1)
	return nil
}

func (f *fakeAccess) ResealKeys(context.Context) (n int, _ error) {
	for i := range f.keyList {
		if f.keyList[i].Stale {
			f.keyList[i].Stale, n = false, n+1
		}
	}
	return n, nil
}

// dataKeySteps is what a service with many data keys answers, step by step.
var dataKeySteps = []admin.ResealedData{
	{Seen: 10, Sealed: 4, Next: []byte{1}}, {Seen: 10, Next: []byte{2}}, {Seen: 3, Sealed: 3},
}

func (f *fakeAccess) ResealDataKeys(_ context.Context, after []byte) (admin.ResealedData, error) {
	step := dataKeySteps[0]
	if len(after) > 0 {
		step = dataKeySteps[after[0]]
	}
	step.Lost, step.Others = f.lost, f.others
	return step, nil
}

func TestResealSaysWhetherOldKeysAreNeeded(t *testing.T) {
	for _, tc := range []struct {
		f     fakeAccess
		want  int
		shows string
	}{
		{fakeAccess{}, 0, "data keys of 7 objects and uploads.\nOnly the first"},
		{fakeAccess{lost: 1}, 3, "3 objects and uploads need a key-encryption key that this node does not have"},
		{fakeAccess{others: []admin.NodeRef{{Name: "node7"}}}, 3, "Node node7 uses a different key-encryption key"},
	} {
		if got, stdout, stderr := partctl(t, &tc.f, "key", "re-encrypt"); got != tc.want || !strings.Contains(stdout, tc.shows) {
			t.Errorf("exits %d, want %d and %q:\n%s%s", got, tc.want, tc.shows, stdout, stderr)
		}
	}
}

// The life of a user and two keys, step by step.
func TestUsersAndKeys(t *testing.T) {
	f := &fakeAccess{}
	for _, step := range []struct {
		args  string
		want  int
		shows string
	}{
		{"user create William", 0, "partctl key create usr-0123"},
		{"user create Mary --id usr-mary", 0, "usr-mary"},
		{"user list", 0, "William"},
		{"key create usr-nobody", 1, "user not found"},
		{"key create usr-0123", 0, "the secret"},
		{"key list", 0, "stale"},
		{"key re-encrypt", 0, "Re-encrypted 1 access keys"},
		{"key list", 0, "current"},
		{"key disable KEY1", 0, "Disabled"},
		{"key list --user usr-0123", 0, "disabled"},
		{"key enable KEY1", 0, "Enabled"},
		{"key disable KEY9", 1, "access key not found"},
		{"key rotate KEY9", 1, "KEY9"},
		{"key rotate KEY1", 0, "partctl key disable KEY1"},
		{"key rotate KEY1 --disable-old", 0, "the secret"},
		{"key list", 0, "disabled"},
		{"user delete usr-0123 --yes", 1, "has access keys or buckets"},
		{"key delete KEY1", 0, "Nothing was done"},
		{"key delete KEY1 --yes", 0, "Deleted"},
		{"key delete KEY1 --yes", 1, "access key not found"},
		{"user delete usr-mary", 0, "Nothing was done"},
		{"user delete usr-mary --yes", 0, "Deleted"},
		{"user create", 2, "NAME"},
		{"key disable", 2, "KEY"},
	} {
		got, stdout, stderr := partctl(t, f, strings.Fields(step.args)...)
		if got != step.want || !strings.Contains(stdout+stderr, step.shows) {
			t.Errorf("partctl %s = %d, want %d and %q:\n%s%s", step.args, got, step.want, step.shows, stdout, stderr)
		}
	}
	if len(f.userList) != 1 || len(f.keyList) != 2 {
		t.Errorf("users %v and keys %v are left", f.userList, f.keyList)
	}
	_, stdout, _ := partctl(t, f, "key", "create", "usr-0123", "-o", "json")
	var k admin.NewKey
	if err := json.Unmarshal([]byte(stdout), &k); err != nil || k.Secret != "the secret" || k.User != "usr-0123" {
		t.Errorf("key create -o json = %q, %v", stdout, err)
	}
}
