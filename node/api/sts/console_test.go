package sts

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/oidc"
)

func (f *fixture) openConsole(token string, err error) (string, *ConsoleSession) {
	f.Helper()
	f.must(err)
	c, err := f.service.OpenConsoleSession(f.Context(), token)
	f.must(err)
	return token, c
}

func TestATokenWorksOnlyForItsPurpose(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	session, c := f.openConsole(f.service.SignIn(ctx, root.AccessKeyID, root.Secret))
	ticket, _, err := f.service.IssueTicket(c, Ticket{Bucket: "lake", Key: "a"})
	f.must(err)
	temporary := f.assume(root)
	for purpose, text := range map[string]string{"session": session, "ticket": ticket, "STS": temporary.AccessKeyID + "." + temporary.SessionToken} {
		id, token, _ := strings.Cut(text, ".")
		errs := map[string]error{}
		_, errs["STS"] = f.service.SessionCredential(ctx, id, token)
		_, errs["session"] = f.service.OpenConsoleSession(ctx, text)
		_, _, errs["ticket"] = f.service.OpenTicket(ctx, text)
		for use, err := range errs {
			if (err == nil) != (use == purpose) {
				t.Errorf("%s token used for %s: %v", purpose, use, err)
			}
		}
	}
	if _, err := f.service.SignIn(ctx, temporary.AccessKeyID, temporary.SecretAccessKey); !errors.Is(err, ErrUnknownKey) {
		t.Errorf("sign-in with temporary credentials: %v", err)
	}
}

func TestConsoleTokensExpire(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	began := f.now
	session, c := f.openConsole(f.service.SignIn(ctx, root.AccessKeyID, root.Secret))
	ticket, _, err := f.service.IssueTicket(c, Ticket{Bucket: "lake", Key: "a"})
	f.must(err)
	for _, age := range []time.Duration{15*time.Minute - time.Second, 15 * time.Minute, 12*time.Hour - time.Second, 12 * time.Hour} {
		f.now = began.Add(age)
		if _, _, err := f.service.OpenTicket(ctx, ticket); errors.Is(err, ErrSessionEnded) != (age >= 15*time.Minute) {
			t.Errorf("ticket after %v: %v", age, err)
		}
		if _, err := f.service.OpenConsoleSession(ctx, session); errors.Is(err, ErrSessionEnded) != (age >= 12*time.Hour) {
			t.Errorf("session after %v: %v", age, err)
		}
	}
}

func TestNothingOutlivesTheConsoleSessionOfAWebIdentity(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	f.addRole(map[string]string{"sub": "pod"})
	who, err := f.service.WebIdentity.Verify(ctx, "good", "", "")
	f.must(err)
	if _, c := f.openConsole(f.service.SignInWebIdentity(ctx, who)); !c.Expires.Equal(f.now.Add(who.MaxDuration)) {
		t.Errorf("the session ends at %v, not after the role's maximum", c.Expires)
	}
	who.MaxDuration = 5 * time.Minute
	end := f.now.Add(who.MaxDuration)
	_, c := f.openConsole(f.service.SignInWebIdentity(ctx, who))
	_, ticketEnd, err := f.service.IssueTicket(c, Ticket{Bucket: "lake", Key: "a"})
	f.must(err)
	link, err := f.service.Delegate(c, "link", []byte(readPolicy), time.Hour)
	f.must(err)
	if !c.Expires.Equal(end) || !ticketEnd.Equal(end) || !link.Expires.Equal(end) {
		t.Errorf("session, ticket and link end at %v, %v and %v; want %v", c.Expires, ticketEnd, link.Expires, end)
	}
	got, err := f.service.SessionCredential(ctx, link.AccessKeyID, link.Token)
	f.must(err)
	if got.Identity.Session == nil || got.Identity.Claims["sub"] != "pod" || c.Credential.Identity.Claims["sub"] != "pod" {
		t.Errorf("the link has %+v, and the session %+v", got.Identity, c.Credential.Identity)
	}
}

func TestSingleSignOnTokensAreShortLivedAndNotSessions(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	f.addRole(map[string]string{"sub": "pod"})
	who, err := f.service.WebIdentity.Verify(ctx, "good", "", "")
	f.must(err)
	session, _ := f.openConsole(f.service.SignInWebIdentity(ctx, who))
	pending, err := f.service.SealSignIn(oidc.PendingSignIn{State: "state"})
	f.must(err)
	offer, err := f.service.OfferRole(who)
	f.must(err)
	began := f.now
	for _, age := range []time.Duration{10*time.Minute - time.Second, 10 * time.Minute} {
		f.now = began.Add(age)
		for purpose, text := range map[string]string{"session": session, "pending": pending, "offer": offer} {
			errs := map[string]error{}
			_, errs["session"] = f.service.OpenConsoleSession(ctx, text)
			_, errs["pending"] = f.service.OpenSignIn(text)
			_, errs["offer"] = f.service.OpenRoleOffer(ctx, text)
			for use, err := range errs {
				if (err == nil) != (use == purpose && (purpose == "session" || age < 10*time.Minute)) {
					t.Errorf("%s token used for %s after %v: %v", purpose, use, age, err)
				}
			}
		}
	}
}

func TestConsoleSignInNeedsVersion7(t *testing.T) {
	f := fixtureAt(t, metadata.Version7-1)
	if _, err := f.service.SignIn(t.Context(), root.AccessKeyID, root.Secret); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("sign-in: %v", err)
	}
}
