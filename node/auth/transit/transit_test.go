package transit_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/node/auth/transit"
	"github.com/partstore/partstore/node/auth/transit/transittest"
)

const plaintext = "a data key of thirty-two bytes.."

type mock = transittest.Server

var (
	key     = transit.Key{Mount: "transit", Name: "k"}
	logins  = map[string]func(*mock) transit.Config{"approle": (*mock).AppRoleConfig, "kubernetes": (*mock).KubernetesConfig}
	methods = map[string]func(*mock) transit.Config{"token": (*mock).Config, "approle": logins["approle"], "kubernetes": logins["kubernetes"]}
)

// fixture is a client and a server that share a clock.
type fixture struct {
	*mock
	t      *testing.T
	client *transit.Client
}

func start(t *testing.T, config func(*mock) transit.Config) fixture {
	t.Helper()
	s := transittest.New(t)
	s.CreateKey("k")
	return connect(t, s, config(s))
}

func connect(t *testing.T, s *mock, config transit.Config) fixture {
	t.Helper()
	c, err := transit.New(config)
	if err != nil {
		t.Fatal(err)
	}
	c.SetClock(s.Now)
	c.SetRetryDelay(time.Millisecond)
	t.Cleanup(c.Close)
	return fixture{s, t, c}
}

func each(t *testing.T, configs map[string]func(*mock) transit.Config, test func(*testing.T, fixture)) {
	for name, config := range configs {
		t.Run(name, func(t *testing.T) { test(t, start(t, config)) })
	}
}

// behind starts a client that talks to a handler in front of the mock.
func behind(t *testing.T, config func(*mock) transit.Config, handle func(*mock, http.ResponseWriter, *http.Request)) fixture {
	return start(t, func(s *mock) transit.Config {
		front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(s, w, r) }))
		t.Cleanup(front.Close)
		c := config(s)
		c.Address = front.URL
		return c
	})
}

// check requires an error that contains want and no secret, or no error if want is empty.
func (f fixture) check(err error, want string) {
	f.t.Helper()
	if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
		f.t.Errorf("got error %v, want %q", err, want)
	}
	for _, secret := range append(f.Secrets(), []byte(plaintext)) {
		if text := fmt.Sprint(err); strings.Contains(text, string(secret)) || strings.Contains(text, base64.StdEncoding.EncodeToString(secret)) {
			f.t.Errorf("the error contains a secret: %v", err)
		}
	}
}

func (f fixture) encrypt(wantErr string) []byte {
	f.t.Helper()
	ciphertext, err := f.client.Encrypt(f.t.Context(), key, []byte(plaintext))
	f.check(err, wantErr)
	return ciphertext
}

func (f fixture) decrypt(ciphertext []byte, wantErr string) {
	f.t.Helper()
	got, err := f.client.Decrypt(f.t.Context(), key, ciphertext)
	f.check(err, wantErr)
	if err == nil && string(got) != plaintext {
		f.t.Errorf("decrypted %q", got)
	}
}

func (f fixture) encryptConcurrently(wantErr string) {
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() { f.encrypt(wantErr) })
	}
	callers.Wait()
}

func (f fixture) wantLogins(want int) {
	f.t.Helper()
	if f.client.Settle(); f.Logins() != want {
		f.t.Errorf("%d logins, want %d", f.Logins(), want)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestLifeOfAKey(t *testing.T) {
	each(t, methods, func(t *testing.T, f fixture) {
		first := f.encrypt("")
		f.RotateKey("k")
		second := f.encrypt("")
		if !bytes.HasPrefix(second, []byte("vault:v2:")) {
			t.Errorf("ciphertext %q", second)
		}
		f.decrypt(first, "")
		f.decrypt([]byte("text"), "invalid ciphertext")
		f.SetMinDecryptionVersion("k", 2)
		f.decrypt(first, "min_decryption_version")
		f.decrypt(second, "")
		f.DeleteKey("k")
		f.decrypt(second, "no such key")
		f.encrypt("the key does not exist")
		f.CreateKey("k")
		f.decrypt(first, "the key was replaced")
		f.decrypt(second, "the key was replaced")
	})
}

func TestNestedMountAndEmptyPlaintext(t *testing.T) {
	f := start(t, (*mock).Config)
	k := f.CreateKey("team/kms/k")
	ciphertext, err := f.client.Encrypt(t.Context(), k, nil)
	f.check(err, "")
	_, err = f.client.Decrypt(t.Context(), k, ciphertext)
	f.check(err, "")
	f.decrypt(ciphertext, "does not match")
}

func TestUnparsedKeysAreValidated(t *testing.T) {
	f := start(t, (*mock).Config)
	for _, k := range []transit.Key{{}, {Mount: "transit", Name: "../keys/k"}, {Mount: "transit", Name: "k/rotate"}} {
		_, err := f.client.Encrypt(t.Context(), k, nil)
		f.check(err, "invalid transit key")
	}
}

func TestCallsSucceedRightAfterAnOutage(t *testing.T) {
	each(t, methods, func(_ *testing.T, f fixture) {
		for range 2 { // before and after the first login
			f.SetDown(true)
			f.encrypt("sealed")
			f.SetDown(false)
			f.encrypt("")
		}
	})
}

func TestCallsHaveADeadline(t *testing.T) {
	each(t, methods, func(_ *testing.T, f fixture) {
		f.client.SetTimeout(50 * time.Millisecond)
		f.SetHang(true)
		f.encryptConcurrently("did not respond in time")
	})
}

func TestCallsFailAfterClose(t *testing.T) {
	each(t, methods, func(_ *testing.T, f fixture) {
		f.client.Close()
		f.encrypt("closed")
	})
}

func TestTokenFileIsReadForEveryCall(t *testing.T) {
	f := start(t, func(s *mock) transit.Config {
		os.Remove(s.Config().TokenFile)
		return s.Config()
	})
	f.encrypt("cannot read vault_token_file")
	for text, want := range map[string]string{"\n": "is empty", "a\nb": "one token", "wrong": "expired or invalid"} {
		write(t, f.Config().TokenFile, text)
		f.encrypt(want)
	}
	for range 2 {
		f.RevokeTokens()
		f.RotateCredentials()
		f.encrypt("")
	}
}

func TestTokensDoNotLapse(t *testing.T) {
	each(t, methods, func(t *testing.T, f fixture) {
		f.SetTokenTTL(10 * time.Minute)
		f.RotateCredentials()
		for range 100 {
			f.encrypt("")
			f.client.Settle()
			f.Advance(time.Minute)
		}
		if f.Calls() != 100 || f.Logins()+f.Renewals() > 30 {
			t.Errorf("%d calls, %d logins, %d renewals", f.Calls(), f.Logins(), f.Renewals())
		}
	})
}

func TestFailedRenewalDoesNotFailCalls(t *testing.T) {
	for status, want := range map[int]int{http.StatusBadRequest: 1, http.StatusForbidden: 3, http.StatusInternalServerError: 3} {
		f := behind(t, (*mock).Config, func(s *mock, w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "renew-self") {
				w.WriteHeader(status)
			}
			s.ServeHTTP(w, r)
		})
		for range 3 {
			f.encryptConcurrently("")
			f.client.Settle()
			f.Advance(time.Minute)
		}
		if f.Renewals() != want {
			t.Errorf("HTTP %d: %d renewals, want %d", status, f.Renewals(), want)
		}
	}
}

func TestCallersShareOneLogin(t *testing.T) {
	each(t, logins, func(_ *testing.T, f fixture) {
		for i := range 3 {
			f.encryptConcurrently("")
			f.wantLogins(i + 1)
			f.RevokeTokens()
			f.RotateCredentials()
		}
	})
}

func TestDenyingPolicyCausesNoLoginStorm(t *testing.T) {
	f := start(t, (*mock).AppRoleConfig)
	f.SetDenied(true)
	for i := range 3 {
		f.encryptConcurrently("permission denied")
		f.encryptConcurrently("permission denied")
		f.wantLogins(i + 2)
		f.Advance(time.Minute)
	}
}

func TestRefusedLoginWaitsUnlessTheSecretChanges(t *testing.T) {
	each(t, logins, func(t *testing.T, f fixture) {
		write(t, f.AppRoleConfig().AppRoleSecretFile, "wrong")
		write(t, f.KubernetesConfig().KubernetesTokenFile, "wrong")
		for i := range 2 {
			f.Advance(time.Minute)
			f.encryptConcurrently("refused the")
			f.encrypt("refused the")
			f.wantLogins(i + 1)
		}
		f.RotateCredentials()
		f.encrypt("")
	})
}

func TestTokenIsUsedUntilItExpiresIfLoginsFail(t *testing.T) {
	f := start(t, (*mock).AppRoleConfig)
	f.SetTokenTTL(time.Hour)
	f.UseBatchTokens()
	f.encrypt("")
	write(t, f.AppRoleConfig().AppRoleSecretFile, "wrong")
	f.Advance(45 * time.Minute)
	f.encryptConcurrently("")
	f.wantLogins(2)
	f.Advance(15 * time.Minute)
	f.encrypt("refused the AppRole login")
}

func TestCanceledCallerDoesNotCancelTheLogin(t *testing.T) {
	f := start(t, (*mock).AppRoleConfig)
	f.SetHang(true)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.client.Encrypt(ctx, key, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	f.SetHang(false)
	f.encrypt("")
	f.wantLogins(1)
}

func TestNamespaceAndAuthMountAreSent(t *testing.T) {
	config := func(s *mock) transit.Config {
		c := s.AppRoleConfig()
		c.Namespace, c.AuthMount = "team/a", "machines/"
		return c
	}
	behind(t, config, func(s *mock, w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Vault-Namespace") != "team/a" || strings.Contains(r.URL.Path, "approle") {
			t.Errorf("%s in namespace %q", r.URL, r.Header.Get("X-Vault-Namespace"))
		}
		r.URL.Path = strings.Replace(r.URL.Path, "machines", "approle", 1)
		s.ServeHTTP(w, r)
	}).encrypt("")
}

func TestRedirects(t *testing.T) {
	for _, config := range methods {
		for status, want := range map[int]string{http.StatusTemporaryRedirect: "", http.StatusFound: "refused a redirect"} {
			behind(t, config, func(s *mock, w http.ResponseWriter, r *http.Request) {
				http.Redirect(w, r, s.Config().Address+r.URL.Path, status)
			}).encrypt(want)
		}
		behind(t, config, func(_ *mock, w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, r.URL.Path, http.StatusTemporaryRedirect)
		}).encrypt("refused a redirect")
	}
}

func TestBadResponsesAreNotQuoted(t *testing.T) {
	for _, c := range []struct{ response, want string }{
		{"HTTP/1.0 200 OK\r\n\r\nSECRET", "unexpected response"},
		{"HTTP/1.0 200 OK\r\n\r\n{}", "unexpected response"},
		{"HTTP/1.0 200 OK\r\n\r\n" + `{"data":{"ciphertext":"x","plaintext":"eA=="}}` + strings.Repeat(" ", 300<<10), "unexpected response"},
		{"HTTP/1.0 204 No Content\r\n\r\n", "unexpected response"},
		{"HTTP/1.0 500 SECRET\r\n\r\n" + `{"errors":["SECRET"]}`, "HTTP 500"},
		{"HTTP/1.0 429 SECRET\r\n\r\n", "rate limit"},
		{"HTTP/1.0 502 SECRET\r\n\r\nSECRET", "unavailable"},
		{"HTTP/1.0 307 x\r\nLocation: /SECRET\r\n\r\n", "refused a redirect"},
		{"SECRET\r\n\r\n", "unreachable"},
		{"", "unreachable"},
	} {
		for _, config := range methods {
			f := behind(t, config, func(_ *mock, w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				conn, _, _ := http.NewResponseController(w).Hijack()
				defer conn.Close()
				secrets := r.Header.Get("X-Vault-Token") + strings.ReplaceAll(string(body), `"`, "")
				io.WriteString(conn, strings.ReplaceAll(c.response, "SECRET", secrets))
			})
			f.encrypt(c.want)
			f.decrypt(nil, c.want)
		}
	}
}

func TestTLS(t *testing.T) {
	for trusted, want := range map[bool]string{true: "", false: "cannot verify the TLS certificate"} {
		start(t, func(s *mock) transit.Config {
			server := httptest.NewUnstartedServer(s)
			server.Config.ErrorLog = log.New(io.Discard, "", 0)
			server.StartTLS()
			t.Cleanup(server.Close)
			c := s.AppRoleConfig()
			c.Address = server.URL
			if trusted {
				c.CAFile = filepath.Join(t.TempDir(), "ca.pem")
				write(t, c.CAFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
			}
			return c
		}).encrypt(want)
	}
}

func TestNewRefusesUnusableSettings(t *testing.T) {
	f := start(t, (*mock).Config)
	file := f.Config().TokenFile
	for want, c := range map[string]transit.Config{
		"vault_address is not set":           {},
		"needs one of":                       {Address: "https://localhost"},
		"cannot read vault_ca_file":          {Address: "https://localhost", TokenFile: file, CAFile: file + ".missing"},
		"not a regular file":                 {Address: "https://localhost", TokenFile: file, CAFile: t.TempDir()},
		"does not contain a PEM certificate": {Address: "https://localhost", TokenFile: file, CAFile: file},
	} {
		_, err := transit.New(c)
		f.check(err, want)
	}
}

// net/http never uses a proxy for loopback, so a request could not show this.
func TestProxiesAreIgnored(t *testing.T) {
	if start(t, (*mock).Config).client.HTTP().Transport.(*http.Transport).Proxy != nil {
		t.Error("the transport can use a proxy")
	}
}
