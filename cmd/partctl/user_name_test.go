package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// fakeUsers is a cluster in which usr-a owns a key and a bucket and sends requests.
type fakeUsers struct {
	fakeAccess
	offline bool   // the registry is unavailable
	filter  string // the user in the last request filter
}

func newFakeUsers() *fakeUsers {
	return &fakeUsers{fakeAccess: fakeAccess{
		userList: []admin.User{
			{ID: "usr-a", Name: "alice"}, {ID: "usr-b1", Name: "bob"}, {ID: "usr-b2", Name: "bob"},
			{ID: "usr-c", Name: "usr-a"}, {ID: "usr-d", Name: "KEYA"}, {ID: "usr-e", Name: "usr-deleted"},
		},
		keyList: []admin.Key{{ID: "KEYA", User: "usr-a"}, {ID: "KEYB", User: "usr-b1"}},
	}}
}

func (f *fakeUsers) Users(context.Context) ([]admin.User, error) {
	if f.offline {
		return nil, metadata.ErrUnavailable
	}
	return f.userList, nil
}

func (f *fakeUsers) Keys(ctx context.Context) ([]admin.Key, error) {
	_, err := f.Users(ctx)
	return f.keyList, err
}

func (f *fakeUsers) Buckets(context.Context) ([]admin.Bucket, error) {
	return []admin.Bucket{{Name: "photos", Owner: "usr-a"}, {Name: "music", Owner: "usr-b1"}}, nil
}

func (f *fakeUsers) Watch(_ context.Context, w traffic.Watch) (traffic.Seen, []admin.Silent, error) {
	f.filter = w.Filter.User
	return traffic.Seen{Requests: []traffic.Request{{User: "usr-a"}}, Sums: traffic.Sums{"usr-a": {Times: traffic.Times{1}}}}, nil, nil
}

func TestCommandsAcceptUserNames(t *testing.T) {
	const ambiguous = `2 users are named "bob"; use the ID: usr-b1, usr-b2`
	for _, tc := range []struct {
		args         string
		status       int
		shows, hides string
	}{
		{"key create alice -o json", 0, `"user": "usr-a"`, ""},
		{"key create usr-a -o json", 0, `"user": "usr-a"`, ""}, // not the user with that name
		{"key create bob", 2, ambiguous, ""},
		{"key create carol -o json", 1, `"user_not_found"`, ""},
		{"key list --user alice", 0, "KEYA", "KEYB"},
		{"key list --user carol", 1, `"carol"`, "KEYA"},
		{"bucket list --owner alice", 0, "photos", "music"},
		{"bucket create photos --owner bob", 2, ambiguous, ""},
		{"user delete alice", 0, "Would delete usr-a.", ""},
		{"user delete bob --yes", 2, ambiguous, ""},
		{"top --for 1ms --user bob", 2, ambiguous, ""},
		{"top --for 1ms", 0, "alice(usr-a)", ""},
		{"top --for 1ms -o json", 0, `"user_name": "alice"`, ""},
		{"top buckets --for 1ms", 0, "usr-a", "alice"},
		{"trace --for 1ms", 0, "alice(usr-a)", ""},
		{"user create alice", 0, `warning: 2 users are now named "alice", so commands need their IDs: usr-a, usr-0123`, ""},
		{"user create carol", 0, "usr-0123", "warning"},
	} {
		status, stdout, stderr := partctl(t, newFakeUsers(), strings.Fields(tc.args)...)
		if out := stdout + stderr; status != tc.status || !strings.Contains(out, tc.shows) || tc.hides != "" && strings.Contains(out, tc.hides) {
			t.Errorf("partctl %s = %d, want %d with %q and without %q:\n%s", tc.args, status, tc.status, tc.shows, tc.hides, out)
		}
	}
}

func TestUserDeleteNeverReadsAnIDAsAName(t *testing.T) {
	f := newFakeUsers()
	has := func(id string) bool {
		return slices.ContainsFunc(f.userList, func(u admin.User) bool { return u.ID == id })
	}
	partctl(t, f, "user", "delete", "usr-deleted", "--yes")
	partctl(t, f, "user", "delete", "KEYA", "--yes")
	if !has("usr-e") || has("usr-d") {
		t.Errorf("users left: %v; want usr-e kept and usr-d deleted", f.userList)
	}
}

func TestRequestFiltersAcceptNamesAndKeys(t *testing.T) {
	for _, tc := range []struct {
		user, want string
		offline    bool
	}{
		{"alice", "usr-a", false}, {"usr-a", "usr-a", false}, {"KEYA", "KEYA", false}, {"OLDKEY", "OLDKEY", false},
		{"usr-a", "usr-a", true}, {"KEYA", "KEYA", true},
	} {
		for _, command := range []string{"top", "trace"} {
			f := newFakeUsers()
			f.offline = tc.offline
			status, stdout, stderr := partctl(t, f, command, "--for", "1ms", "--user", tc.user)
			if status != 0 || f.filter != tc.want || !strings.Contains(stdout, "usr-a") {
				t.Errorf("%s %+v = %d with filter %q:\n%s%s", command, tc, status, f.filter, stdout, stderr)
			}
		}
	}
}
