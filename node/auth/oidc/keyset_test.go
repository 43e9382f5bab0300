package oidc

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"
)

func TestKeyRotation(t *testing.T) {
	f := newFixture(t)
	old, next := f.token(nil), newSigner(t, "two")
	f.verify(old, "", nil)

	f.publish(f.signer, next)
	f.wait(29 * time.Second)
	for range 20 {
		f.verify(f.tokenOf(next), "", ErrInvalidIdentityToken)
	}
	f.fetched(1)
	f.wait(time.Second)
	f.verify(f.tokenOf(next), "", nil)
	f.fetched(2)

	f.publish(next)
	f.wait(59 * time.Minute)
	f.verify(old, "", nil)
	f.fetched(2)
	f.wait(time.Minute)
	f.verify(old, "", ErrInvalidIdentityToken)
	f.verify(f.tokenOf(next), "", nil)
	f.fetched(3)

	sameID := newSigner(t, "two")
	f.publish(sameID)
	f.wait(30 * time.Second)
	f.verify(f.tokenOf(sameID), "", nil)

	f.publish() // withdrawing all keys is not an outage
	f.wait(time.Hour)
	f.verify(f.tokenOf(sameID), "", ErrInvalidIdentityToken)
	f.logged("no usable signing key")
}

func failing(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }

func TestProviderOutage(t *testing.T) {
	f := newFixture(t)
	token := f.token(nil)
	f.serve(failing)
	f.verify(token, "", ErrProviderUnreachable)
	f.logged("status 502")
	f.publish(f.signer)
	f.verify(token, "", ErrProviderUnreachable)
	f.fetched(1)
	f.wait(30 * time.Second)
	f.verify(token, "", nil)

	f.serve(failing)
	f.wait(24*time.Hour - time.Second)
	f.verify(token, "", nil)
	f.logged("status 502")
	f.verify(f.tokenOf(newSigner(t, "two")), "", ErrProviderUnreachable)
	f.wait(time.Second)
	f.verify(token, "", ErrProviderUnreachable)
	f.fetched(3)

	f.publish(f.signer)
	f.wait(30 * time.Second)
	f.verify(token, "", nil)
}

// hold makes the provider wait with its keys until release is closed.
func (f *fixture) hold() (arrived, release chan struct{}) {
	arrived, release = make(chan struct{}, 100), make(chan struct{})
	document := keySet(f.t, f.signer)
	f.serve(func(w http.ResponseWriter, _ *http.Request) {
		arrived <- struct{}{}
		<-release
		w.Write(document)
	})
	return arrived, release
}

func TestRequestsShareOneFetchThatOutlivesItsCaller(t *testing.T) {
	f := newFixture(t)
	token := f.token(nil)
	arrived, release := f.hold()
	var wg sync.WaitGroup
	first, disconnect := context.WithCancel(t.Context())
	wg.Go(func() { f.verifier.Verify(first, token, "", "") })
	<-arrived
	disconnect()
	for range 10 {
		wg.Go(func() {
			if _, err := f.verifier.Verify(t.Context(), token, "", ""); err != nil {
				t.Error(err)
			}
		})
	}
	shortCtx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := f.verifier.Verify(shortCtx, token, "", ""); err == nil {
		t.Error("a token was accepted before the keys arrived")
	}
	close(release)
	wg.Wait()
	f.fetched(1)
}

func TestOnlyOneRequestWaitsForAProviderThatIsDown(t *testing.T) {
	f := newFixture(t)
	token := f.token(nil)
	f.verify(token, "", nil)
	f.serve(failing)
	f.wait(time.Hour)
	f.verify(token, "", nil)

	arrived, release := f.hold()
	f.wait(30 * time.Second)
	var wg sync.WaitGroup
	wg.Go(func() { f.verifier.Verify(t.Context(), token, "", "") })
	<-arrived
	ctx, cancel := context.WithTimeout(t.Context(), fetchTimeout/2)
	defer cancel()
	if _, err := f.verifier.Verify(ctx, token, "", ""); err != nil {
		t.Error(err)
	}
	close(release)
	wg.Wait()
}

func TestChangingAProviderDiscardsItsKeys(t *testing.T) {
	f := newFixture(t)
	f.verify(f.token(nil), "", nil)
	static := newSigner(t, "one")
	f.settings.JWKS = keySet(t, static)
	f.putProvider(UpdatedAndRevoked)
	f.verify(f.token(nil), "", ErrInvalidIdentityToken)
	f.verify(f.tokenOf(static), "", nil)
	f.wait(48 * time.Hour)
	f.verify(f.tokenOf(static), "", nil)
	f.fetched(1)
}
