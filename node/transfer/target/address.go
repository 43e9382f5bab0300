package target

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/authorities"
	"github.com/partstore/partstore/metadata"
)

// The errors of this file never quote a URL, which may contain a password.

// InvalidError reports settings that break a rule. Its text gives the rule.
type InvalidError string

func (e InvalidError) Error() string { return string(e) }

func invalid(format string, args ...any) error { return InvalidError(fmt.Sprintf(format, args...)) }

// parseURL also separates the user and password from a URL.
func parseURL(text, example string, schemes ...string) (u *url.URL, c credentials, err error) {
	if len(text) > metadata.MaxTargetText {
		return nil, c, invalid("a URL can have at most %d bytes", metadata.MaxTargetText)
	}
	u, err = url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || !isText(text) || strings.Contains(text, " "):
		return nil, c, invalid("invalid URL: use the form %s, and percent-encode special characters", example)
	case !slices.Contains(schemes, u.Scheme):
		return nil, c, invalid("the URL must start with %s://", strings.Join(schemes, ":// or "))
	case strings.Contains(text, "#"):
		return nil, c, invalid("the URL cannot have a fragment; write # as %%23")
	case u.User == nil && u.Port() != "" && strings.Contains(u.EscapedPath(), "@"): // it may be USER:123/PASSWORD@HOST
		return nil, c, invalid("the URL is ambiguous: write @ in a path as %%40, and / in a password as %%2F")
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "1"), 10, 16); err != nil || port == 0 {
		return nil, c, invalid("the port in the URL must be between 1 and 65535")
	}
	c.User = u.User.Username()
	c.Secret, _ = u.User.Password()
	u.User, u.Host = nil, strings.ToLower(u.Host)
	return u, c, nil
}

// splitWebhookURL separates what may be shown from what may be secret.
func splitWebhookURL(text string) (public string, c credentials, err error) {
	u, c, err := parseURL(text, "https://HOST[:PORT]/PATH", "http", "https")
	if err != nil {
		return "", c, err
	}
	c.Query, u.RawQuery, u.ForceQuery = u.RawQuery, "", false
	if u.Path != "/" {
		c.Path = u.EscapedPath()
	}
	u.Path, u.RawPath = "", ""
	return u.String(), c, nil
}

// plainPath returns the path of a webhook if it is stored unencrypted.
func plainPath(t metadata.Target) string {
	_, address, _ := strings.Cut(t.URL, "://")
	if i := strings.IndexByte(address, '/'); i >= 0 && t.Type == metadata.TargetWebhook {
		return address[i:]
	}
	return ""
}

// PublicURL returns the part of a target's URL that may be shown. For a webhook, that is the scheme, the host and the
// port, because services such as Slack have their token in the path.
func PublicURL(t metadata.Target) string { return strings.TrimSuffix(t.URL, plainPath(t)) }

// brokers is the URL of a NATS or Kafka target.
type brokers struct {
	scheme    string   // the target's type, or tlsScheme
	addresses []string // HOST:PORT
}

const (
	tlsScheme  = "tls"
	maxBrokers = 64

	maxBrokerResponse = 4 << 20
	connectTimeout    = sendTimeout / 3 // leaves time to try other servers
)

var defaultPorts = map[metadata.TargetType]string{metadata.TargetNATS: "4222", metadata.TargetKafka: "9092"}

// parseBrokers reads servers that are separated by commas. A server without a scheme has that of the first.
func parseBrokers(kind metadata.TargetType, text string) (b brokers, c credentials, _ error) {
	b.scheme = string(kind)
	example := b.scheme + "://HOST:PORT[,HOST:PORT...]"
	for i, server := range strings.Split(text, ",") {
		if server = strings.TrimSpace(server); !strings.Contains(server, "://") {
			server = b.scheme + "://" + server
		}
		u, own, err := parseURL(server, example, string(kind), tlsScheme)
		switch {
		case err != nil:
			return b, c, err
		case i == maxBrokers:
			return b, c, invalid("a target can have at most %d servers", maxBrokers)
		case strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
			return b, c, invalid("the URL of a %s target cannot have a path or a query: use the form %s", kind, example)
		case i == 0:
			b.scheme, c = u.Scheme, own
		case u.Scheme != b.scheme || own != c && own != credentials{}:
			return b, c, invalid("all servers in the URL must have the scheme and the credentials of the first")
		}
		b.addresses = append(b.addresses, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[kind])))
	}
	return b, c, nil
}

func (b brokers) String() string { return b.scheme + "://" + strings.Join(b.addresses, ",") }

// dial connects to a server that is in the list. It compares names, not what they resolve to, since
// even a DNS query for an advertised name would contact an address that the operator did not choose.
func (b brokers) dial(ctx context.Context, address string) (net.Conn, error) {
	if !slices.Contains(b.addresses, strings.ToLower(address)) {
		return nil, fmt.Errorf("the server advertises %.260q, which is not in the target's URL; add it if you trust it", address)
	}
	return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", address)
}

// rootCAs returns the CAs that a target trusts. It accepts only certificates, because the text is
// stored and shown unencrypted.
func rootCAs(text string) (*x509.CertPool, error) {
	if text == "" {
		return authorities.Public(), nil
	}
	pool, count := x509.NewCertPool(), 0
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			break
		}
		pool.AddCert(certificate)
		count++
	}
	if count == 0 || count != strings.Count(text, "-----BEGIN") {
		return nil, invalid("the CA must consist of PEM certificates, and contain no private key")
	}
	return pool, nil
}
