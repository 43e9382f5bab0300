// Package transittest is a mock of the transit engine of Vault and OpenBao, for tests. It listens on
// loopback, encrypts with AES-GCM, and gives every token the minimal policy from package transit for all
// keys. So, like the real service, it reports a missing key to Encrypt as "permission denied".
//
// Key names are "NAME" or "MOUNT/NAME". Only the default mounts of AppRole and Kubernetes exist.
package transittest

import (
	"bytes"
	"crypto/rand"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/node/auth/transit"
)

const (
	role = "partstore"

	// The defaults of the user lockout. The period is both its duration and the time that resets its counter.
	lockoutThreshold = 5
	lockoutPeriod    = 15 * time.Minute
)

// Server is a mock service. Its methods are safe for concurrent use.
type Server struct {
	t   testing.TB
	url string
	dir string

	mu                      sync.Mutex
	keys                    map[transit.Key]*key
	tokens                  map[string]*lifetime
	maxTTL                  time.Duration // 0 for periodic tokens
	batch                   bool
	failedLogins            int // of the AppRole
	lastFailedLogin         time.Time
	ttl                     time.Duration
	skew                    time.Duration
	secretID, jwt           string
	secrets                 [][]byte
	down, denied            bool
	hang                    chan struct{} // nil, or closed when requests may continue
	calls, logins, renewals int
}

type lifetime struct{ issued, expires time.Time }

type key struct {
	versions      [][]byte
	minDecryption int
}

// New starts a server without keys. It stops when the test ends.
func New(t testing.TB) *Server {
	t.Helper()
	s := &Server{t: t, dir: t.TempDir(), keys: map[transit.Key]*key{}, tokens: map[string]*lifetime{}, ttl: 768 * time.Hour}
	s.RotateCredentials()
	server := httptest.NewServer(s)
	s.url = server.URL
	t.Cleanup(func() {
		s.SetHang(false)
		server.Close()
	})
	return s
}

// Config returns settings that use a token file, which holds a periodic token.
func (s *Server) Config() transit.Config {
	return transit.Config{Address: s.url, TokenFile: filepath.Join(s.dir, "token")}
}

// AppRoleConfig returns settings that log in with AppRole.
func (s *Server) AppRoleConfig() transit.Config {
	return transit.Config{Address: s.url, AppRoleID: role, AppRoleSecretFile: filepath.Join(s.dir, "secret-id")}
}

// KubernetesConfig returns settings that log in with a service account token.
func (s *Server) KubernetesConfig() transit.Config {
	return transit.Config{Address: s.url, KubernetesRole: role, KubernetesTokenFile: filepath.Join(s.dir, "jwt")}
}

// CreateKey creates a key unless it exists, and returns its name.
func (s *Server) CreateKey(name string) transit.Key {
	s.t.Helper()
	k, err := transit.ParseKey(name)
	if err != nil {
		s.t.Fatal(err)
	}
	s.locked(func() {
		if s.keys[k] == nil {
			s.keys[k] = &key{versions: [][]byte{s.newKey()}}
		}
	})
	return k
}

// RotateKey adds a version to a key.
func (s *Server) RotateKey(name string) {
	s.t.Helper()
	s.withKey(name, func(k transit.Key) { s.keys[k].versions = append(s.keys[k].versions, s.newKey()) })
}

// DeleteKey deletes a key with all its versions.
func (s *Server) DeleteKey(name string) {
	s.t.Helper()
	s.withKey(name, func(k transit.Key) { delete(s.keys, k) })
}

// SetMinDecryptionVersion makes a key refuse the ciphertexts of older versions. The first version is 1.
func (s *Server) SetMinDecryptionVersion(name string, version int) {
	s.t.Helper()
	s.withKey(name, func(k transit.Key) { s.keys[k].minDecryption = version })
}

// SetDown seals or unseals the server. A sealed server responds with 503.
func (s *Server) SetDown(down bool) { s.locked(func() { s.down = down }) }

// SetDenied makes the policy deny or allow encryption and decryption.
func (s *Server) SetDenied(denied bool) { s.locked(func() { s.denied = denied }) }

// SetHang makes requests wait until the client gives up or SetHang(false) is called.
func (s *Server) SetHang(hang bool) {
	s.locked(func() {
		switch {
		case hang && s.hang == nil:
			s.hang = make(chan struct{})
		case !hang && s.hang != nil:
			close(s.hang)
			s.hang = nil
		}
	})
}

// SetTokenTTL sets the lifetime that later logins and renewals give a token. The default is 768 hours.
func (s *Server) SetTokenTTL(ttl time.Duration) { s.locked(func() { s.ttl = ttl }) }

// SetMaxTTL sets the age beyond which no token is renewed. The default is 0, for no limit.
func (s *Server) SetMaxTTL(ttl time.Duration) { s.locked(func() { s.maxTTL = ttl }) }

// UseBatchTokens makes all tokens non-renewable.
func (s *Server) UseBatchTokens() { s.locked(func() { s.batch = true }) }

// ExpireSecrets invalidates the secret ID and the service account token in the files. Tokens stay valid.
func (s *Server) ExpireSecrets() {
	s.locked(func() { s.secretID, s.jwt = s.newSecret(), s.newSecret() })
}

// RevokeTokens revokes all tokens, including the one in the token file.
func (s *Server) RevokeTokens() { s.locked(func() { clear(s.tokens) }) }

// RotateCredentials writes a new token, secret ID and service account token to the files. The old secret
// ID and service account token stop working. Tokens stay valid.
func (s *Server) RotateCredentials() {
	s.t.Helper()
	s.locked(func() {
		s.secretID, s.jwt = s.newSecret(), s.newSecret()
		for name, secret := range map[string]string{"token": s.newToken(), "secret-id": s.secretID, "jwt": s.jwt} {
			path := filepath.Join(s.dir, name)
			if err := os.WriteFile(path+".new", []byte(secret+"\n"), 0o600); err != nil {
				s.t.Fatal(err)
			}
			if err := os.Rename(path+".new", path); err != nil {
				s.t.Fatal(err)
			}
		}
	})
}

// Advance moves the server's clock forward.
func (s *Server) Advance(d time.Duration) { s.locked(func() { s.skew += d }) }

// Now returns the time on the server's clock.
func (s *Server) Now() (now time.Time) {
	s.locked(func() { now = s.now() })
	return now
}

// Calls returns the number of encrypt and decrypt requests, including failed and hanging ones.
func (s *Server) Calls() int { return s.read(&s.calls) }

// Logins returns the number of login requests, including failed and hanging ones.
func (s *Server) Logins() int { return s.read(&s.logins) }

// Renewals returns the number of requests to renew a token, including failed and hanging ones.
func (s *Server) Renewals() int { return s.read(&s.renewals) }

// Secrets returns all keys, tokens and login secrets that the server has ever had, and every non-empty
// plaintext that it was asked to encrypt. The values are raw, so also search for their hex and base64 forms.
func (s *Server) Secrets() (secrets [][]byte) {
	s.locked(func() {
		for _, secret := range s.secrets {
			secrets = append(secrets, bytes.Clone(secret))
		}
	})
	return secrets
}

func (s *Server) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *Server) read(counter *int) (n int) {
	s.locked(func() { n = *counter })
	return n
}

func (s *Server) withKey(name string, f func(transit.Key)) {
	s.t.Helper()
	s.locked(func() {
		k, err := transit.ParseKey(name)
		if err != nil || s.keys[k] == nil {
			s.t.Fatalf("transittest: no key %q", name)
		}
		f(k)
	})
}

// The callers of the following methods hold s.mu.

func (s *Server) now() time.Time { return time.Now().Add(s.skew) }

func (s *Server) newKey() []byte {
	k := make([]byte, 32)
	rand.Read(k)
	s.secrets = append(s.secrets, k)
	return k
}

func (s *Server) newSecret() string {
	secret := "s." + rand.Text()
	s.secrets = append(s.secrets, []byte(secret))
	return secret
}

func (s *Server) newToken() string {
	token := s.newSecret()
	s.tokens[token] = &lifetime{issued: s.now(), expires: s.now().Add(s.ttl)}
	return token
}
