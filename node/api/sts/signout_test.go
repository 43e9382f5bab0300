package sts

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
)

func TestSignOutOutlastsADisabledKey(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	key := f.addKey(iam.KeySpec{User: "usr-ann"})
	token, err := f.service.SignIn(ctx, key.AccessKeyID, key.Secret)
	f.must(err)
	f.must(f.iam.SetKey(ctx, key.AccessKeyID, true))
	signedOut := f.service.SignOut(ctx, token)
	f.must(f.iam.SetKey(ctx, key.AccessKeyID, false))
	if _, err := f.service.OpenConsoleSession(ctx, token); !errors.Is(err, ErrSessionEnded) || !errors.Is(signedOut, ErrSessionEnded) {
		t.Errorf("sign out: %v; open: %v", signedOut, err)
	}
}

func TestSignOutReportsAnUnfinishedUpgrade(t *testing.T) {
	f := fixtureAt(t, metadata.Version11)
	token, err := f.service.SignIn(t.Context(), root.AccessKeyID, root.Secret)
	f.must(err)
	_, err = f.service.OpenConsoleSession(t.Context(), token)
	f.must(err)
	if err := f.service.SignOut(t.Context(), token); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("got %v", err)
	}
}
