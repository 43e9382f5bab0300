package oidc

import (
	"errors"
	"net/http"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// addTwin adds a provider with the fixture's issuer and its own key, and a role of the same name.
func (f *fixture) addTwin(name string, keys ...signer) {
	own := f.settings
	f.settings = metadata.Provider{Name: name, Issuer: own.Issuer, Audiences: own.Audiences, AllowHTTP: true, JWKS: keySet(f.t, keys...)}
	f.putProvider(Created)
	f.putRole(Created, name, metadata.TrustRule{"sub": "*"})
	f.settings = own
}

func TestProvidersWithOneIssuerKeepTheirRoles(t *testing.T) {
	f := newSignInFixture(t)
	signers := map[string]signer{"app": f.signer, "east": newSigner(t, "one"), "west": newSigner(t, "one")}
	f.addTwin("east", signers["east"])
	f.addTwin("west", signers["west"])
	for own, s := range signers {
		if who := f.verify(f.tokenOf(s), "", nil); who.Role.Name != own {
			t.Errorf("a token for %s assumed %q", own, who.Role.Name)
		}
		f.verify(f.tokenOf(s), own, nil)
		f.verify(f.tokenOf(s), "absent", errNotTrusted)
		for role := range signers {
			if role != own {
				f.verify(f.tokenOf(s), role, errInvalid)
			}
		}
	}
	f.verify(f.token(claims{"sub": "bob"}), "", errNotTrusted) // only the other providers' roles trust bob
	f.verify(f.tokenOf(newSigner(t, "one")), "", errInvalid)
	if got := f.mustSignIn(); len(got) != 1 || got[0].Role.Name != "app" {
		t.Errorf("the console offers %+v", got)
	}
}

func TestAnOutageAffectsOnlyOneProviderOfAnIssuer(t *testing.T) {
	f, west := newFixture(t), newSigner(t, "west")
	f.addTwin("west", west)
	f.serve(http.NotFound)
	f.verify(f.tokenOf(west), "", nil)
	f.verify(f.token(nil), "", errUnreachable)
	f.wait(minFetchInterval)
	f.verify(f.tokenOf(west), "", nil)
	f.verify(f.tokenOf(west), "west", nil)
	f.fetched(1)
}

func TestASharedKeyNeedsARoleName(t *testing.T) {
	f := newFixture(t)
	f.addTwin("clone", f.signer)
	f.verify(f.token(nil), "", errInvalid)
	f.logged("have its signing key")
	f.verify(f.token(nil), "app", nil)
}

func TestProviderSettingsThatNeedVersion8(t *testing.T) {
	m := Manager{metadatatest.New(t, metadata.Version7)}
	p := metadata.Provider{Name: "east", Issuer: "https://idp.invalid", Audiences: []string{"partstore"}}
	_, err := m.PutProvider(t.Context(), p)
	check(t, err)
	p.InternalURL = "https://east.invalid"
	if _, err := m.PutProvider(t.Context(), p); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("an internal URL: %v", err)
	}
	p.Name, p.InternalURL, p.JWKSURL = "west", "", "https://west.invalid"
	if _, err := m.PutProvider(t.Context(), p); !errors.Is(err, metadata.ErrIssuerTaken) {
		t.Errorf("a shared issuer: %v", err)
	}
}
