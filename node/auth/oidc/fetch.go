package oidc

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/metadata"
)

const discoveryPath = "/.well-known/openid-configuration"

const (
	fetchTimeout    = 10 * time.Second // for discovery and the keys together
	maxResponseSize = 1 << 20
	maxHeaderSize   = 64 << 10
	maxFileSize     = 1 << 20 // of ca_file, token_file and client_secret_file
)

// jwtForm matches a signed JWT. A token_file must hold one, so that the setting cannot be used to
// send another file of the node, such as its key-encryption key, to a server.
var jwtForm = regexp.MustCompile(`^eyJ[\w-]+\.[\w-]+\.[\w-]+$`)

// fetcher makes the requests of one fetch.
type fetcher struct {
	provider metadata.Provider
	client   *http.Client
	token    string // from token_file
	home     string // the only origin that receives the token
}

// fetchKeys downloads the signing keys of a provider. It reads ca_file and token_file each time,
// because Kubernetes replaces them.
func fetchKeys(ctx context.Context, p metadata.Provider) (signingKeys, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	f, err := newFetcher(p)
	if err != nil {
		return nil, err
	}
	defer f.client.CloseIdleConnections()
	address := p.JWKSURL
	if address == "" {
		found, err := f.discover(ctx, p)
		if err != nil {
			return nil, err
		}
		if err := checkURL(found.JWKSURI, p.AllowHTTP); err != nil {
			return nil, fmt.Errorf("the jwks_uri in %s %w", discoveryURL(p), err)
		}
		address = found.JWKSURI
	}
	document, err := f.get(ctx, address)
	if err != nil {
		if f.token != "" && origin(address) != f.home {
			err = fmt.Errorf("%w; token_file was not sent, because this is not the issuer's host: set jwks_url to allow it", err)
		}
		return nil, err
	}
	keys, _, err := parseKeys(document)
	if err != nil {
		return nil, fmt.Errorf("invalid key set at %s: %w", address, err)
	}
	return keys, nil
}

func newFetcher(p metadata.Provider) (*fetcher, error) {
	f := &fetcher{provider: p, home: tokenOrigin(p)}
	if p.TokenFile != "" {
		var err error
		if f.token, err = readFile(p.TokenFile); err != nil {
			return nil, fmt.Errorf("cannot read token_file: %w", err)
		}
		if !jwtForm.MatchString(f.token) {
			return nil, fmt.Errorf("token_file %s does not contain a JWT", p.TokenFile)
		}
	}
	roots, err := trustedRoots(p.CAFile)
	if err != nil {
		return nil, err
	}
	f.client = &http.Client{
		Transport: &http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			TLSClientConfig:        &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
			TLSHandshakeTimeout:    fetchTimeout,
			MaxResponseHeaderBytes: maxHeaderSize,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return f, nil
}

func trustedRoots(caFile string) (*x509.CertPool, error) {
	if caFile == "" {
		return authorities.Public(), nil
	}
	pem, err := readFile(caFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read ca_file: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return nil, fmt.Errorf("ca_file %s does not contain a PEM certificate", caFile)
	}
	return roots, nil
}

// readFile refuses pipes and devices, which could block the fetch forever.
func readFile(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFileSize {
		return "", fmt.Errorf("%s is not a regular file of at most 1 MiB", path)
	}
	return textfile.Read(path)
}

// discovery is a provider's discovery document. Check each URL before you use it.
type discovery struct {
	Issuer                string   `json:"issuer"`
	JWKSURI               string   `json:"jwks_uri"`
	AuthorizationEndpoint string   `json:"authorization_endpoint"`
	TokenEndpoint         string   `json:"token_endpoint"`
	UserInfoEndpoint      string   `json:"userinfo_endpoint"`
	AuthMethods           []string `json:"token_endpoint_auth_methods_supported"`
	SendsIssuer           bool     `json:"authorization_response_iss_parameter_supported"`
}

func discoveryURL(p metadata.Provider) string {
	return strings.TrimSuffix(cmp.Or(p.InternalURL, p.Issuer), "/") + discoveryPath
}

// discover fetches the discovery document. go-oidc's discovery is not used, because it reads
// responses of any size and copies them into its errors.
func (f *fetcher) discover(ctx context.Context, p metadata.Provider) (discovery, error) {
	address := discoveryURL(p)
	document, err := f.get(ctx, address)
	if err != nil {
		return discovery{}, err
	}
	var found discovery
	if json.Unmarshal(document, &found) != nil {
		return discovery{}, fmt.Errorf("%s did not return an OIDC discovery document", address)
	}
	if p.InternalURL != "" {
		found.useInternalURL(p)
	}
	if found.Issuer != p.Issuer {
		return discovery{}, fmt.Errorf("%s names the issuer %.200q instead of %q", address, found.Issuer, p.Issuer)
	}
	return found, nil
}

func (f *fetcher) do(req *http.Request) (*http.Response, error) {
	nameIssuer(req, f.provider)
	return f.client.Do(req)
}

func (f *fetcher) get(ctx context.Context, address string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json, application/jwk-set+json")
	if f.token != "" && req.URL.Scheme == "https" && origin(address) == f.home {
		req.Header.Set("Authorization", "Bearer "+f.token)
	}
	resp, err := f.do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 == 3 {
		return nil, fmt.Errorf("%s returned status %d, and redirects are not followed; set jwks_url to the final URL of the keys", address, resp.StatusCode)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned status %d", address, resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseSize+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", address, err)
	}
	if len(body) > maxResponseSize {
		return nil, fmt.Errorf("%s returned more than 1 MiB", address)
	}
	return body, nil
}

// tokenOrigin returns where token_file may be sent: only to an address that the operator entered,
// never to one from a discovery document.
func tokenOrigin(p metadata.Provider) string {
	return origin(cmp.Or(p.JWKSURL, p.InternalURL, p.Issuer))
}

// origin returns the scheme, host and port of a URL that checkURL accepted.
func origin(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	if u.Scheme == "https" {
		u.Host = strings.TrimSuffix(u.Host, ":443")
	}
	return u.Scheme + "://" + strings.ToLower(u.Host)
}

// checkURL returns the rule that a URL breaks, as the end of a sentence. It does not repeat the URL,
// which may contain a password.
func checkURL(address string, allowHTTP bool) error {
	u, err := url.Parse(address)
	switch {
	case len(address) > metadata.MaxProviderText:
		return fmt.Errorf("must be at most %d bytes", metadata.MaxProviderText)
	case err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" || !printable(address) || strings.ContainsAny(address, " #"):
		return errors.New("must be a URL such as https://login.example.com")
	case u.User != nil:
		return errors.New("must not contain a user name or password")
	case u.Scheme == "http" && !allowHTTP:
		return errors.New("must use HTTPS, unless you set allow_http")
	}
	return nil
}
