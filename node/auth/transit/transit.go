// Package transit encrypts and decrypts small values with the transit engine of Vault or OpenBao.
// A call takes at most 5 seconds, including any login and retry. No error contains a token, a secret or a
// plaintext: the text of a response only selects one of this package's own messages.
//
// # Policy
//
// The token needs this policy, here for the key "partstore" in the mount "transit":
//
//	path "transit/encrypt/partstore" { capabilities = ["update"] }
//	path "transit/decrypt/partstore" { capabilities = ["update"] }
//
// It also needs "update" on auth/token/renew-self and "read" on auth/token/lookup-self, which the "default"
// policy grants.
//
// Do not grant "create", and do not use a root token. With either, Encrypt creates a missing key, so a
// mistyped name goes unnoticed, and a deleted key is replaced by one that cannot decrypt the old data.
// The client cannot turn that off; the operator can, with disable_upsert in MOUNT/config/keys. Without
// "create", the service reports a missing key to Encrypt as "permission denied".
//
// # Keys
//
// Use the default key type, aes256-gcm96. The client sends no derivation context, so a key created with
// derived=true fails with an error that says so. Sending one would make Encrypt create derived keys, and
// a fixed context would separate nothing. A ciphertext names its key version, so it still decrypts after
// a rotation, until the operator raises min_decryption_version above that version.
//
// # Tokens
//
// A token file is read for every call, and a secret file for every login. Logins and renewals are started
// by calls and by KeepAlive, so call that every few seconds. A token is renewed after a third of its lifetime,
// and at least hourly. Only a periodic token can be renewed forever: any other expires at its maximum TTL.
// Give a token in a file a period that is longer than any outage of the cluster or the service, such as 768h.
//
// With AppRole or Kubernetes, the client logs in again only after a 403, or when renewals leave the token less
// than a third of its first lifetime. It keeps the old token until a login succeeds. By default, five failed
// AppRole logins lock the role for all nodes, so a refused secret ID is sent again only after the service has
// reset that count. A new secret is tried at once.
package transit

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/textfile"
)

const (
	callTimeout = 5 * time.Second
	maxFileSize = 1 << 20
)

// Client calls one service. It is safe for concurrent use.
type Client struct {
	config Config
	http   *http.Client

	// Tests replace these.
	timeout    time.Duration
	retryDelay time.Duration
	now        func() time.Time

	open       context.Context // ends at Close
	cancel     context.CancelFunc
	background sync.WaitGroup // logins and renewals

	mu      sync.Mutex
	session session
	lease   *lease // nil before the first token
}

// New returns a client. It reads only the CA file and does not contact the service, so it succeeds while
// the service is down or the token file is missing. The Config must have an address.
func New(c Config) (*Client, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if c.Address == "" {
		return nil, errors.New("vault_address is not set")
	}
	roots, err := readRoots(c.CAFile)
	if err != nil {
		return nil, err
	}
	c.Address = strings.TrimSuffix(c.Address, "/")
	c.AuthMount = strings.Trim(c.AuthMount, "/")
	client := &Client{config: c, timeout: callTimeout, retryDelay: firstRetryDelay, now: time.Now}
	client.open, client.cancel = context.WithCancel(context.Background())
	client.http = &http.Client{
		CheckRedirect: client.checkRedirect,
		// This transport uses no proxy. It speaks only HTTP/1.1, where a timeout discards a dead connection.
		Transport: &http.Transport{
			DialContext:            (&net.Dialer{Timeout: callTimeout}).DialContext,
			TLSClientConfig:        &tls.Config{RootCAs: roots},
			TLSHandshakeTimeout:    callTimeout,
			MaxConnsPerHost:        64,
			MaxIdleConnsPerHost:    64,
			IdleConnTimeout:        90 * time.Second,
			MaxResponseHeaderBytes: maxResponseSize,
		},
	}
	return client, nil
}

// Encrypt encrypts with the latest version of a key. The ciphertext is ASCII text, such as "vault:v1:...".
func (c *Client) Encrypt(ctx context.Context, k Key, plaintext []byte) (ciphertext []byte, err error) {
	r, err := c.call(ctx, k, "encrypt", fields{"plaintext": base64.StdEncoding.EncodeToString(plaintext)})
	if err != nil {
		return nil, err
	}
	if r.Data.Ciphertext == "" {
		return nil, errBadResponse
	}
	return []byte(r.Data.Ciphertext), nil
}

// Decrypt decrypts a result of Encrypt.
func (c *Client) Decrypt(ctx context.Context, k Key, ciphertext []byte) ([]byte, error) {
	r, err := c.call(ctx, k, "decrypt", fields{"ciphertext": string(ciphertext)})
	if err != nil {
		return nil, err
	}
	if r.Data.Plaintext == nil {
		return nil, errBadResponse
	}
	return r.Data.Plaintext, nil
}

// Close stops any login or renewal and closes idle connections. Later calls fail.
func (c *Client) Close() {
	c.mu.Lock() // so that no goroutine starts during Wait
	c.cancel()
	c.mu.Unlock()
	c.background.Wait()
	c.http.CloseIdleConnections()
}

func (c *Client) call(ctx context.Context, k Key, operation string, body fields) (*response, error) {
	if err := k.validate(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	path := k.Mount + "/" + operation + "/" + k.Name
	send := c.sendWithLogin
	if c.config.TokenFile != "" {
		send = c.sendWithTokenFile
	}
	r, err := send(ctx, path, body)
	if !errors.Is(err, errDenied) {
		return r, err
	}
	// The service gives the same response for all of these causes.
	causes := fmt.Sprintf(`the policy lacks "update" on %s`, path)
	if c.config.TokenFile != "" {
		causes = "the token in vault_token_file is expired or invalid, or " + causes
	}
	if operation == "encrypt" {
		causes = "the key does not exist, or " + causes
	}
	return nil, fmt.Errorf("%w: %s", err, causes)
}

func readRoots(caFile string) (*x509.CertPool, error) {
	if caFile == "" {
		return authorities.Public(), nil
	}
	pem, err := readFile("vault_ca_file", caFile)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return nil, errors.New("vault_ca_file does not contain a PEM certificate")
	}
	return roots, nil
}

// readFile refuses pipes and devices, which could block forever. Its errors leave out the path, in case
// the setting holds the secret itself by mistake.
func readFile(setting, path string) (string, error) {
	var text string
	info, err := os.Stat(path)
	if err == nil {
		if !info.Mode().IsRegular() || info.Size() > maxFileSize {
			return "", fmt.Errorf("%s is not a regular file of at most 1 MiB", setting)
		}
		text, err = textfile.Read(path)
	}
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		err = pathErr.Err
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("cannot read %s: %w", setting, err)
	case text == "":
		return "", fmt.Errorf("%s is empty", setting)
	}
	return text, nil
}
