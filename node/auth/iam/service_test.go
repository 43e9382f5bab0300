package iam_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/iam"
)

const rootKey = "configured-root-key"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ring returns a key-encryption key for each letter.
func ring(t *testing.T, letters ...string) sealing.Ring {
	t.Helper()
	var keys []string
	for _, letter := range letters {
		keys = append(keys, strings.Repeat(letter, 43)+"=")
	}
	r, err := sealing.ParseRing(strings.Join(keys, ","))
	must(t, err)
	return r
}

func newService(t *testing.T) *iam.Service {
	t.Helper()
	return &iam.Service{Registry: metadatatest.New(t, metadata.Known), Ring: ring(t, "A"), RootKeyID: rootKey, RootSecret: "secret"}
}

func works(t *testing.T, s *iam.Service, id string) bool {
	t.Helper()
	_, ok, err := s.Credential(t.Context(), id)
	must(t, err)
	return ok
}

func TestRootKeepsOneWorkingKey(t *testing.T) {
	s, ctx := newService(t), t.Context()
	if err := s.SetKey(ctx, rootKey, true); !errors.As(err, new(iam.RefusedError)) || !works(t, s, rootKey) {
		t.Fatalf("disabling the only root key: %v, want a refusal", err)
	}
	second, _, err := s.CreateKey(ctx, iam.Root)
	must(t, err)
	must(t, s.SetKey(ctx, rootKey, true))
	if works(t, s, rootKey) {
		t.Error("the disabled root key works")
	}
	if err := s.DeleteKey(ctx, second.ID); !errors.As(err, new(iam.RefusedError)) || !works(t, s, second.ID) {
		t.Fatalf("deleting the last working root key: %v, want a refusal", err)
	}
	must(t, s.SetKey(ctx, rootKey, false))
	must(t, s.DeleteKey(ctx, second.ID))
	if !works(t, s, rootKey) || works(t, s, second.ID) {
		t.Error("want the enabled key to work and the deleted key to fail")
	}
}

func TestKeysSurviveRotation(t *testing.T) {
	s, ctx := newService(t), t.Context()
	user, err := s.CreateUser(ctx, "", "backup")
	must(t, err)
	key, secret, err := s.CreateKey(ctx, user.ID)
	must(t, err)

	s.Ring = ring(t, "E")
	if _, _, err := s.Credential(ctx, key.ID); !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("without its key-encryption key: %v, want ErrUnavailable", err)
	}
	s.Ring = ring(t, "E", "A")
	if n, err := s.ResealKeys(ctx); n != 1 || err != nil {
		t.Fatalf("ResealKeys = %d, %v; want 1", n, err)
	}
	s.Ring = ring(t, "E")
	if c, ok, err := s.Credential(ctx, key.ID); !ok || c.Secret != secret || c.Owner != user.ID {
		t.Errorf("after rotation: %+v, %t, %v", c, ok, err)
	}
}

func TestInvalidUserIDsAreRefused(t *testing.T) {
	s := newService(t)
	for _, id := range []string{"backup", "usr-a b", "usr-ä", "usr-\n"} {
		if _, err := s.CreateUser(t.Context(), id, "name"); !errors.As(err, new(iam.InvalidError)) {
			t.Errorf("CreateUser(%q): %v, want InvalidError", id, err)
		}
	}
	if users, err := s.Users(t.Context()); len(users) != 0 || err != nil {
		t.Errorf("Users = %v, %v; want none", users, err)
	}
}
