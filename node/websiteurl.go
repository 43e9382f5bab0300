package node

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/front"
)

// websiteOrigin returns WebsiteURL in the form in which browsers send an origin.
func (c Config) websiteOrigin() (string, error) {
	origin, err := parseOrigin("website_url", c.WebsiteURL)
	if origin == "" {
		return "", err
	}
	if u, err := url.Parse(origin); err != nil || u.Hostname() != "localhost" && !slices.Contains(front.NewDomains(c.WebsiteDomains), u.Hostname()) {
		return "", fmt.Errorf("the host of website_url %s must be one of website_domains", origin)
	}
	return origin, nil
}

// websiteURL returns the address that the site of a bucket would have, or "" if the listener is off.
func (n *Node) websiteURL(bucket string) string {
	if n.listeners.website == nil {
		return ""
	}
	origin, _ := n.cfg.websiteOrigin() // Validate has checked it
	if origin == "" {
		scheme, defaultPort, domain := "http", ":80", "localhost"
		if n.certificate != nil {
			scheme, defaultPort = "https", ":443"
		}
		if domains := front.NewDomains(n.cfg.WebsiteDomains); len(domains) > 0 {
			domain = domains[0]
		}
		origin = strings.TrimSuffix(fmt.Sprintf("%s://%s:%d", scheme, domain, n.listeners.port(n.listeners.website)), defaultPort)
	}
	return strings.Replace(origin, "://", "://"+bucket+".", 1) + "/"
}
