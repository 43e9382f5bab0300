package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/object"
)

// peerTLS reports whether the node uses TLS with other nodes. If PeerTLS is "auto", the node uses TLS unless
// PeerListen is a loopback address.
func (c Config) peerTLS() bool {
	return c.PeerTLS == "on" || c.PeerTLS == "auto" && !servers.IsLoopback(c.PeerListen)
}

const defaultConsoleListen = "127.0.0.1:9001"

// autoConsoleListen returns the address that "auto" in ConsoleListen stands for.
func (c Config) autoConsoleListen() string {
	if c.InContainer {
		return ":9001"
	}
	return defaultConsoleListen
}

// loadCertificate returns the TLS certificate for the client APIs and the admin API, or nil if none is configured.
func (c Config) loadCertificate() (*front.Certificate, error) {
	if c.ClientCertificate != nil || c.ClientTLSCert == "" && c.ClientTLSKey == "" {
		return c.ClientCertificate, nil
	}
	if c.ClientTLSCert == "" || c.ClientTLSKey == "" {
		return nil, errors.New("client_tls_cert and client_tls_key: set both or neither")
	}
	cert, err := front.LoadCertificate(c.ClientTLSCert, c.ClientTLSKey)
	if err != nil {
		return nil, fmt.Errorf("client_tls_cert and client_tls_key: %w", err)
	}
	return cert, nil
}

// publicURLs validates ConsoleURL and S3URL, and returns them in the form that a browser uses: the scheme and host
// are in lower case, and there is no default port or trailing slash.
func (c Config) publicURLs() (consoleURL, s3URL string, err error) {
	origin, base, errConsole := parseConsoleURL(c.ConsoleURL)
	s3URL, errS3 := parseOrigin("s3_url", c.S3URL)
	if origin != "" && origin == s3URL {
		return "", "", fmt.Errorf("console_url and s3_url are both at %s, so uploaded pages could steal console sessions; give the console its own host name or port", s3URL)
	}
	return origin + base, s3URL, errors.Join(errConsole, errS3)
}

var consoleURLForm = regexp.MustCompile(`^([^/]+//[^/]+)((?:/[\w.~-]+)*)/?$`)

// parseConsoleURL splits console_url into its origin and its path, which may be empty.
func parseConsoleURL(text string) (origin, base string, err error) {
	if text == "" {
		return "", "", nil
	}
	if parts := consoleURLForm.FindStringSubmatch(text); parts != nil {
		origin, err = parseOrigin("console_url", parts[1])
		if base = parts[2]; err == nil && (base == "" || base == path.Clean(base)) {
			return origin, base, nil
		}
	}
	return "", "", errors.New("console_url must be http:// or https:// with a host name, an optional port, " +
		"and an optional path of letters, digits and -._~, such as https://example.com/console")
}

// parseOrigin validates a URL without a path, and returns it in lower case and without a default port.
// setting is the name of the setting, for the error message.
func parseOrigin(setting, text string) (string, error) {
	if text == "" {
		return "", nil
	}
	invalid := fmt.Errorf("%s must be http:// or https:// with a host name, an optional port and no path, such as https://storage.example.com", setting)
	origin := units.NormalOrigin(text)
	u, err := url.Parse(origin)
	if err != nil || u.Hostname() == "" || origin != u.Scheme+"://"+u.Host || u.Scheme != "http" && u.Scheme != "https" {
		return "", invalid
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "1"), 10, 16); err != nil || port == 0 {
		return "", invalid
	}
	return origin, nil
}

// websiteOrigin validates WebsiteURL, and returns it in the form of a browser's Origin header. It returns "" if
// WebsiteURL is not set.
func (c Config) websiteOrigin(domains []string) (string, error) {
	origin, err := parseOrigin("website_url", c.WebsiteURL)
	if origin == "" {
		return "", err
	}
	if u, err := url.Parse(origin); err != nil || u.Hostname() != "localhost" && !slices.Contains(front.NewDomains(domains), u.Hostname()) {
		return "", fmt.Errorf("the host of website_url %s must be one of website_domains", origin)
	}
	return origin, nil
}

func (c Config) websiteHosts() s3.WebsiteHosts {
	hosts := s3.WebsiteHosts{Domains: front.NewDomains(c.WebsiteDomains)}
	if u, err := url.Parse(c.ConsoleURL); err == nil {
		hosts.Console = u.Host
	}
	return hosts
}

// hosts returns the domains and host names that the cluster is configured to serve. The object service uses them
// to refuse a bucket name or a custom domain that would conflict with one of them.
func (c Config) hosts() object.Hosts {
	hosts := object.Hosts{API: front.NewDomains(c.BaseDomains), Website: front.NewDomains(c.WebsiteDomains), Custom: front.NewDomains(c.CustomDomains)}
	for _, address := range []string{c.ConsoleURL, c.S3URL} {
		if u, err := url.Parse(address); err == nil && u.Host != "" {
			hosts.Own = append(hosts.Own, front.NormalHost(u.Host))
		}
	}
	return hosts
}

func (c Config) checkWebsite() error {
	if _, _, err := net.SplitHostPort(c.WebsiteListen); err != nil && c.WebsiteListen != "" && c.WebsiteListen != "off" {
		return fmt.Errorf("invalid website_listen %q; write host:port, :port or off", c.WebsiteListen)
	}
	return nil
}
