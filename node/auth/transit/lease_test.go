package transit_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// limits are the ways in which a token with a TTL of an hour comes to an end. Each returns when that is.
var limits = map[string]func(*mock) time.Duration{
	"maximum TTL": func(s *mock) time.Duration {
		s.SetMaxTTL(3 * time.Hour)
		return 3 * time.Hour
	},
	"batch": func(s *mock) time.Duration {
		s.UseBatchTokens()
		return time.Hour
	},
}

// signIn gives the client a token with a TTL of an hour.
func (f fixture) signIn() {
	f.t.Helper()
	f.SetTokenTTL(time.Hour)
	f.RotateCredentials()
	f.encrypt("")
	f.client.Settle()
}

// idle lets time pass without calls.
func (f fixture) idle(d time.Duration) {
	for range d / time.Minute {
		f.Advance(time.Minute)
		f.client.KeepAlive()
		f.client.Settle()
	}
}

func (f fixture) wantWarning(want string) {
	f.t.Helper()
	if got := f.client.TokenWarning(); (got == "") != (want == "") || !strings.Contains(got, want) {
		f.t.Errorf("got the warning %q, want %q", got, want)
	}
}

func TestTokenOutlivesItsSecret(t *testing.T) {
	each(t, logins, func(_ *testing.T, f fixture) {
		f.signIn()
		f.ExpireSecrets()
		f.Advance(50 * time.Minute) // both a renewal and a login would be due
		f.idle(5 * time.Hour)
		f.encrypt("")
		f.wantLogins(1)
		f.wantWarning("")

		f.SetDenied(true)
		f.encrypt("permission denied")
		f.SetDenied(false)
		f.encrypt("")
		f.wantWarning("cannot get another token")
	})
}

func TestTokenIsReplacedBeforeItEnds(t *testing.T) {
	for name, limit := range limits {
		t.Run(name, func(t *testing.T) {
			each(t, logins, func(_ *testing.T, f fixture) {
				end := limit(f.mock)
				f.signIn()
				f.idle(end - time.Minute)
				f.wantLogins(2)
				f.wantWarning("")
			})
		})
	}
}

func TestWarningBeforeTheLastTokenEnds(t *testing.T) {
	for name, limit := range limits {
		t.Run(name, func(t *testing.T) {
			each(t, methods, func(_ *testing.T, f fixture) {
				end := limit(f.mock)
				f.signIn()
				f.ExpireSecrets()
				f.idle(end - 15*time.Minute)
				f.wantWarning("expires at")
				f.encrypt("")

				f.SetMaxTTL(0)
				f.SetTokenTTL(768 * time.Hour)
				f.RotateCredentials()
				f.idle(time.Minute)
				f.wantWarning("")
			})
		})
	}
}

func TestPeriodicTokenCausesNoWarning(t *testing.T) {
	f := start(t, (*mock).Config)
	f.signIn()
	for range 100 {
		f.idle(time.Minute)
		f.wantWarning("")
	}
}

func TestNodesDoNotLockTheirRole(t *testing.T) {
	f := start(t, (*mock).AppRoleConfig)
	f.SetTokenTTL(time.Hour)
	f.SetMaxTTL(time.Hour)
	nodes := []fixture{f, connect(t, f.mock, f.AppRoleConfig()), connect(t, f.mock, f.AppRoleConfig())}
	for _, n := range nodes {
		n.encrypt("")
	}
	f.ExpireSecrets()
	f.Advance(time.Hour)
	for minute := range 300 {
		for _, n := range nodes[:min(1+minute/2, len(nodes))] { // they notice one after the other
			n.encrypt("HTTP 400") // a locked role gets 403
		}
		f.Advance(time.Minute)
	}
	f.RotateCredentials()
	for _, n := range nodes {
		n.encrypt("")
	}
}

func TestTransientErrorsAreRetried(t *testing.T) {
	for _, c := range []struct {
		status             int
		failures, requests int32
		want               string
	}{
		{http.StatusPreconditionFailed, 1, 2, ""},
		{http.StatusInternalServerError, 1, 2, ""},
		{http.StatusServiceUnavailable, 2, 3, ""},
		{http.StatusBadGateway, 9, 3, "HTTP 502"},
		{http.StatusNotImplemented, 1, 1, "HTTP 501"},
		{http.StatusBadRequest, 1, 1, "HTTP 400"},
	} {
		for _, path := range []string{"/login", "/encrypt/k"} {
			var requests atomic.Int32
			behind(t, (*mock).AppRoleConfig, func(s *mock, w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, path) && requests.Add(1) <= c.failures {
					w.WriteHeader(c.status)
					return
				}
				s.ServeHTTP(w, r)
			}).encrypt(c.want)
			if requests.Load() != c.requests {
				t.Errorf("HTTP %d from %s: %d requests, want %d", c.status, path, requests.Load(), c.requests)
			}
		}
	}
}
