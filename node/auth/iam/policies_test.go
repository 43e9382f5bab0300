package iam_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

func document(effect, resource string) []byte {
	return fmt.Appendf(nil, `{"Version":"2012-10-17","Statement":{"Effect":%q,"Action":"s3:*","Resource":"arn:aws:s3:::%s"}}`, effect, resource)
}

func putPolicy(t *testing.T, s *iam.Service, name string, doc []byte) {
	t.Helper()
	_, err := s.PutPolicy(t.Context(), name, doc)
	must(t, err)
}

// addUser creates a restricted user and returns the ID of its key.
func addUser(t *testing.T, s *iam.Service, name string, policies ...string) string {
	t.Helper()
	u, err := s.AddUser(t.Context(), iam.UserSpec{Name: name, Restricted: true, Policies: policies})
	must(t, err)
	return addKey(t, s, iam.KeySpec{User: u.ID})
}

func TestEveryChangeReachesTheNextLookup(t *testing.T) {
	s, ctx := newService(t), t.Context()
	key, alice, staff := addUser(t, s, "alice"), iam.Target{User: "usr-alice"}, iam.Target{Group: "staff"}
	expect := func(after string, err error, want bool) {
		t.Helper()
		must(t, err)
		if got := allows(credential(t, s, key), get, "home", "alice/k"); got != want {
			t.Fatalf("after %s: allowed is %t", after, got)
		}
	}
	putPolicy(t, s, "home", document("Allow", "home/${aws:username}/*"))
	putPolicy(t, s, "block", document("Deny", "*"))
	expect("creation", s.CreateGroup(ctx, "staff", []string{"block"}), false)
	expect("attach", s.AttachPolicy(ctx, "home", alice), true)
	expect("a second attach", s.AttachPolicy(ctx, "home", alice), true)
	expect("joining the group", s.AddToGroup(ctx, "staff", alice.User), false)

	if p, err := s.Policy(ctx, "block"); err != nil || !slices.Equal(p.Groups, []string{"staff"}) || p.Users != nil {
		t.Errorf("Policy = %+v, %v", p, err)
	}
	if groups, err := s.Groups(ctx); err != nil || fmt.Sprint(groups) != "[{staff [block] [usr-alice]}]" {
		t.Errorf("Groups = %v, %v", groups, err)
	}
	if p, g := s.DeletePolicy(ctx, "block"), s.DeleteGroup(ctx, "staff"); !errors.Is(p, metadata.ErrPolicyInUse) || !errors.Is(g, metadata.ErrUserGroupInUse) {
		t.Errorf("deleting a policy and a group in use: %v and %v", p, g)
	}

	expect("leaving the group", s.RemoveFromGroup(ctx, "staff", alice.User), true)
	_, err := s.PutPolicy(ctx, "home", document("Allow", "other/*"))
	expect("a new document", err, false)
	must(t, errors.Join(s.DetachPolicy(ctx, "block", staff), s.AddToGroup(ctx, "staff", alice.User)))
	expect("attach to the group", s.AttachPolicy(ctx, "readonly", staff), true)
	expect("detach from the group", s.DetachPolicy(ctx, "readonly", staff), false)
	must(t, s.DeletePolicy(ctx, "block"))

	all, err := s.Policies(ctx)
	must(t, err)
	var listed []string
	for _, p := range all {
		listed = append(listed, fmt.Sprint(p.Name, p.Users))
	}
	if got := strings.Join(listed, " "); got != "admin[] home[usr-alice] readonly[] readwrite[] writeonly[]" {
		t.Errorf("Policies = %s", got)
	}
}

func TestBuiltInPolicies(t *testing.T) {
	s := newService(t)
	needs := []policy.Need{get, list, put, policy.DeleteObject.Need(), policy.Needs(policy.ManageBucket, policy.S3PutBucketPolicy)}
	for name, want := range map[string][]bool{
		"readonly":  {true, true, false, false, false},
		"writeonly": {false, false, true, false, false},
		"readwrite": {true, true, true, true, true},
		"admin":     {false, false, false, false, false},
	} {
		c := credential(t, s, addUser(t, s, name, name))
		for i, need := range needs {
			if got := allows(c, need, "media", "k"); got != want[i] {
				t.Errorf("%s, %v: allowed is %t", name, need.All.List(), got)
			}
		}
		if _, err := s.PutPolicy(t.Context(), name, document("Deny", "*")); err == nil || s.DeletePolicy(t.Context(), name) == nil {
			t.Errorf("%s was replaced or deleted", name)
		}
	}
}

func TestPutPolicyWarnsAboutAMissingBucket(t *testing.T) {
	warnings, err := newService(t).PutPolicy(t.Context(), "media", document("Allow", "media/*"))
	if err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], `"arn:aws:s3:::media"`) {
		t.Errorf("PutPolicy = %q, %v", warnings, err)
	}
}

func TestMistakesAreErrors(t *testing.T) {
	s, ctx := newService(t), t.Context()
	addUser(t, s, "alice")
	alice := iam.Target{User: "usr-alice"}
	user := func(spec iam.UserSpec) error {
		spec.Restricted = true
		_, err := s.AddUser(ctx, spec)
		return err
	}
	tooMany := make([]string, metadata.MaxNames+1)
	for i := range tooMany {
		tooMany[i] = fmt.Sprint("p", i)
	}
	for says, err := range map[string]error{
		`policy not found: "typo"`: s.AttachPolicy(ctx, "typo", alice),
		`group not found: "typo"`:  s.AddToGroup(ctx, "typo", alice.User),
		"user not found":           s.AttachPolicy(ctx, "readonly", iam.Target{User: "usr-typo"}),
		"not attached":             s.DetachPolicy(ctx, "readonly", alice),
		"not a member":             s.RemoveFromGroup(ctx, "staff", alice.User),
		"either a user or a group": s.AttachPolicy(ctx, "readonly", iam.Target{User: alice.User, Group: "staff"}),
		"invalid group name":       s.CreateGroup(ctx, "-rf", nil),
		"at most 100":              s.CreateGroup(ctx, "big", tooMany),
		"invalid user name":        user(iam.UserSpec{Name: "a/*"}),
		"cannot start with usr-":   user(iam.UserSpec{Name: "usr-1234"}),
		"reserved":                 user(iam.UserSpec{Name: "root"}),
		"always usr-bob":           user(iam.UserSpec{Name: "bob", ID: "usr-other"}),
		"user exists":              user(iam.UserSpec{Name: "alice"}),
	} {
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}

// The registry does not parse documents, so it may hold one that this node cannot read.
func TestAnInvalidStoredDocumentFailsClosed(t *testing.T) {
	s, ctx := newService(t), t.Context()
	must(t, s.Registry.CreatePolicy(ctx, metadata.NamedPolicy{Name: "broken", Document: []byte("{")}))
	withPolicy := addUser(t, s, "alice", "readwrite", "broken")
	scoped, _, err := s.BuildKey(iam.KeySpec{User: iam.Root})
	scoped.Scope = []byte("{")
	must(t, errors.Join(err, s.RegisterRoot(ctx), s.Registry.CreateKey(ctx, scoped)))
	for _, id := range []string{withPolicy, scoped.ID, withPolicy} {
		if _, ok, err := s.Credential(ctx, id); ok || err == nil || errors.As(err, new(*policy.Error)) {
			t.Errorf("Credential = %t, %v; want an internal error", ok, err)
		}
	}
	putPolicy(t, s, "broken", document("Deny", "secret/*"))
	credential(t, s, withPolicy)
}

func TestDisablingAndRevoking(t *testing.T) {
	s, ctx := newService(t), t.Context()
	key := addUser(t, s, "alice", "readonly")
	must(t, s.SetUser(ctx, "usr-alice", true))
	if _, err := s.UserPrincipal(ctx, "usr-alice", iam.Recent); !errors.Is(err, iam.ErrUserDisabled) || works(t, s, key) {
		t.Errorf("a disabled user: %v, want ErrUserDisabled and no working key", err)
	}
	must(t, s.SetUser(ctx, "usr-alice", false))
	for _, id := range []string{key, rootKey} { // the root user has no row yet
		before, err := s.KeyPrincipal(ctx, id, iam.Recent)
		must(t, err)
		must(t, s.RevokeSessions(ctx, before.User.ID))
		if after, err := s.KeyPrincipal(ctx, id, iam.Recent); err != nil || after.User.Epoch == before.User.Epoch || after.Secret != before.Secret {
			t.Errorf("%s: %v; want a new epoch and the same secret", before.User.ID, err)
		}
	}
}

func TestConcurrentChangesAreAllKept(t *testing.T) {
	s, ctx := newService(t), t.Context()
	addUser(t, s, "alice")
	must(t, s.CreateGroup(ctx, "staff", nil))
	var wg sync.WaitGroup
	for i := range metadata.MaxAttached {
		for _, to := range []iam.Target{{User: "usr-alice"}, {Group: "staff"}} {
			wg.Go(func() {
				name := fmt.Sprint("p", i)
				_, err := s.PutPolicy(ctx, name, document("Deny", to.Group+"*"))
				if err = errors.Join(err, s.AttachPolicy(ctx, name, to)); err != nil {
					t.Error(err)
				}
			})
		}
	}
	wg.Wait()
	all, err := s.Policies(ctx)
	must(t, err)
	for _, p := range all {
		if !p.BuiltIn && (len(p.Users) != 1 || len(p.Groups) != 1) {
			t.Errorf("%s is attached to %v and %v", p.Name, p.Users, p.Groups)
		}
	}
}
