package publish

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/api/website"
)

// Site is the part of a website configuration that publishing sets.
type Site struct {
	Index string // default: index.html
	Error string // may be empty
	SPA   bool   // missing pages get the index document
}

// Stored is a website configuration, divided into what publishing sets and the rest.
type Stored struct {
	Site
	Rules       []website.Rule
	RedirectAll string // the host that gets all requests
}

// Read parses a stored configuration, which may be empty.
func Read(document []byte) (s Stored, err error) {
	if len(document) == 0 {
		return s, nil
	}
	c, err := s3.ReadWebsite(document)
	if err != nil {
		return s, err
	}
	if c.RedirectAll != nil {
		return Stored{RedirectAll: c.RedirectAll.HostName}, nil
	}
	if s.Index = c.Index.Suffix; c.Error != nil {
		s.Error = c.Error.Key
	}
	for _, r := range c.Rules() {
		if r.Rewrites() && r.Condition.Prefix == nil && *r.Redirect.Key == s.Index {
			s.SPA = true
		} else {
			s.Rules = append(s.Rules, r)
		}
	}
	return s, nil
}

// Encode validates the site, and returns its stored configuration with these other routing rules.
func (s Site) Encode(rules []website.Rule) ([]byte, error) {
	if strings.HasPrefix(s.Error, "/") {
		return nil, fmt.Errorf("write the error document %.100q without a leading slash", s.Error)
	}
	c := website.New(cmp.Or(s.Index, "index.html"), s.Error, s.SPA)
	if len(rules) > 0 {
		c.Routing = &website.Routing{Rules: slices.Concat(rules, c.Rules())}
	}
	return s3.StoredWebsite(c)
}
