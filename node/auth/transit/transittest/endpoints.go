package transittest

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/partstore/partstore/node/auth/transit"
)

type request struct {
	Plaintext  []byte `json:"plaintext"`
	Ciphertext string `json:"ciphertext"`
	RoleID     string `json:"role_id"`
	SecretID   string `json:"secret_id"`
	Role       string `json:"role"`
	JWT        string `json:"jwt"`

	path, token string
	operation   string // the last but one segment of the path
	key         transit.Key
}

type object = map[string]any

func failure(status int, text string) (int, object) { return status, object{"errors": []string{text}} }

func denied() (int, object) { return failure(http.StatusForbidden, "permission denied") }

// ServeHTTP serves the API. A test can use it to serve the same keys at another address, or with TLS.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	req := request{path: strings.TrimPrefix(r.URL.Path, "/v1/"), token: r.Header.Get("X-Vault-Token")}
	dir := path.Dir(req.path)
	req.operation, req.key = path.Base(dir), transit.Key{Mount: path.Dir(dir), Name: path.Base(req.path)}
	body, err := io.ReadAll(r.Body)
	if err != nil || r.Method != http.MethodGet && json.Unmarshal(body, &req) != nil {
		http.Error(w, `{"errors":["failed to parse JSON input"]}`, http.StatusBadRequest)
		return
	}
	if hang := s.record(req); hang != nil {
		select {
		case <-hang:
		case <-r.Context().Done():
			return
		}
	}
	status, response := s.respond(req)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(response)
}

// record counts a request, and returns the channel that it must wait for, if any.
func (s *Server) record(r request) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case r.operation == "encrypt" || r.operation == "decrypt":
		s.calls++
	case r.path == "auth/token/renew-self":
		s.renewals++
	case strings.HasSuffix(r.path, "/login"):
		s.logins++
	}
	if len(r.Plaintext) > 0 {
		s.secrets = append(s.secrets, r.Plaintext)
	}
	return s.hang
}

func (s *Server) respond(r request) (int, object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.down:
		return failure(http.StatusServiceUnavailable, "Vault is sealed")
	case r.path == "auth/approle/login":
		return s.appRoleLogin(r)
	case r.path == "auth/kubernetes/login":
		if r.Role != role || r.JWT != s.jwt {
			return denied()
		}
		return s.lease(s.newToken(), s.ttl)
	case s.timeLeft(r.token) <= 0:
		return denied()
	case r.path == "auth/token/renew-self":
		return s.renew(r.token)
	case r.path == "auth/token/lookup-self":
		return http.StatusOK, object{"data": object{"ttl": int(s.timeLeft(r.token).Seconds()), "creation_ttl": int(s.ttl.Seconds())}}
	case r.operation == "encrypt" && !s.denied && s.keys[r.key] != nil:
		return s.keys[r.key].encrypt(r.Plaintext)
	case r.operation == "decrypt" && !s.denied:
		if s.keys[r.key] == nil {
			return failure(http.StatusBadRequest, "encryption key not found")
		}
		return s.keys[r.key].decrypt(r.Ciphertext)
	}
	return denied()
}

func (s *Server) appRoleLogin(r request) (int, object) {
	if s.now().Sub(s.lastFailedLogin) > lockoutPeriod {
		s.failedLogins = 0
	}
	if s.failedLogins >= lockoutThreshold {
		return denied()
	}
	if r.RoleID != role || r.SecretID != s.secretID {
		s.failedLogins++
		s.lastFailedLogin = s.now()
		return failure(http.StatusBadRequest, "invalid role or secret ID")
	}
	s.failedLogins = 0
	return s.lease(s.newToken(), s.ttl)
}

func (s *Server) timeLeft(token string) time.Duration {
	if l := s.tokens[token]; l != nil {
		return l.expires.Sub(s.now())
	}
	return 0
}

func (s *Server) renew(token string) (int, object) {
	if s.batch {
		return failure(http.StatusBadRequest, "batch tokens cannot be renewed")
	}
	l, ttl := s.tokens[token], s.ttl
	if s.maxTTL > 0 {
		ttl = min(ttl, s.maxTTL-s.now().Sub(l.issued))
	}
	l.expires = s.now().Add(ttl)
	return s.lease(token, ttl)
}

func (s *Server) lease(token string, ttl time.Duration) (int, object) {
	return http.StatusOK, object{"auth": object{"client_token": token, "lease_duration": int(ttl.Seconds()), "renewable": !s.batch}}
}

func (k *key) encrypt(plaintext []byte) (int, object) {
	version := len(k.versions)
	encrypted := base64.StdEncoding.EncodeToString(k.aead(version).Seal(nil, nil, plaintext, nil))
	return http.StatusOK, object{"data": object{"ciphertext": fmt.Sprintf("vault:v%d:%s", version, encrypted), "key_version": version}}
}

func (k *key) decrypt(ciphertext string) (int, object) {
	var version int
	var encoded string
	if _, err := fmt.Sscanf(ciphertext, "vault:v%d:%s", &version, &encoded); err != nil || version < 1 {
		return failure(http.StatusBadRequest, "invalid ciphertext: no prefix")
	}
	encrypted, err := base64.StdEncoding.DecodeString(encoded)
	switch {
	case version > len(k.versions):
		return failure(http.StatusBadRequest, "invalid ciphertext: version is too new")
	case version < k.minDecryption:
		return failure(http.StatusBadRequest, "ciphertext version is too old")
	case err != nil:
		return failure(http.StatusBadRequest, "invalid ciphertext: not base64")
	}
	plaintext, err := k.aead(version).Open(nil, nil, encrypted, nil)
	if err != nil {
		return failure(http.StatusBadRequest, err.Error())
	}
	return http.StatusOK, object{"data": object{"plaintext": base64.StdEncoding.EncodeToString(plaintext)}}
}

func (k *key) aead(version int) cipher.AEAD {
	block, err := aes.NewCipher(k.versions[version-1])
	if err != nil {
		panic(err) // every key has 32 bytes
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // the cipher is AES
	}
	return aead
}
