package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/node/console"
	"github.com/partstore/partstore/node/oidc"
	"github.com/partstore/partstore/node/sts"
)

const defaultConsoleListen = "127.0.0.1:9001"

// newConsole returns the web console, which calls the given S3 handler in process.
func (n *Node) newConsole(sessions *sts.Service, s3API http.Handler) http.Handler {
	cfg := console.Config{
		Sessions: sessions, IAM: n.iam, OIDC: oidc.NewVerifier(n.registry, n.iam.Now, n.log),
		Admin: n.adminAPI, Memory: n.memory, Objects: n.objects, Usage: n.forClients(), WebsiteURL: n.websiteURL,
		History: n.registry, Targets: n.registry.Targets, Deliveries: n.manager.Deliveries,
		S3:  http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.serveAsLoad(s3API, w, r) }),
		TLS: n.certificate != nil, BaseDomains: n.cfg.BaseDomains, TrustedProxies: n.proxies,
		Region: n.cfg.S3Region, Node: n.cfg.Name, Version: version.String(), Logger: n.log,
	}
	cfg.URL, cfg.S3URL, _ = n.cfg.publicURLs() // Validate has checked them
	if n.listeners.s3 != nil {
		cfg.S3Port = n.listeners.port(n.listeners.s3)
	}
	return console.NewHandler(cfg)
}

// publicURLs returns ConsoleURL and S3URL in the form in which browsers write them, without a trailing slash.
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

func parseOrigin(setting, text string) (string, error) {
	if text == "" {
		return "", nil
	}
	invalid := fmt.Errorf("%s must be http:// or https:// with a host name, an optional port and no path, such as https://storage.example.com", setting)
	u, err := url.Parse(strings.ToLower(text))
	if err != nil || u.Hostname() == "" || strings.TrimSuffix(strings.ToLower(text), "/") != u.Scheme+"://"+u.Host {
		return "", invalid
	}
	defaultPort, known := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	port, err := strconv.ParseUint(cmp.Or(u.Port(), defaultPort), 10, 16)
	if !known || err != nil || port == 0 {
		return "", invalid
	}
	return u.Scheme + "://" + strings.TrimSuffix(net.JoinHostPort(u.Hostname(), strconv.FormatUint(port, 10)), ":"+defaultPort), nil
}
