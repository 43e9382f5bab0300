package node

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/s3"
)

func (c Config) websiteHosts() s3.WebsiteHosts {
	hosts := s3.WebsiteHosts{Domains: front.NewDomains(c.WebsiteDomains)}
	if u, err := url.Parse(c.ConsoleURL); err == nil {
		hosts.Console = u.Host
	}
	return hosts
}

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
	var errs []error
	if _, _, err := net.SplitHostPort(c.WebsiteListen); err != nil && c.WebsiteListen != "" && c.WebsiteListen != "off" {
		errs = append(errs, fmt.Errorf("invalid website_listen %q; write host:port, :port or off", c.WebsiteListen))
	}
	for i, domain := range front.NewDomains(c.WebsiteDomains) {
		if written := c.WebsiteDomains[i]; !front.ValidDomain(domain) || strings.Contains(written, ":") {
			errs = append(errs, fmt.Errorf("invalid domain %q in website_domains; use a name without a protocol or port, such as sites.example.com", written))
		}
	}
	return errors.Join(errs...)
}
