package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/website"
	"github.com/partstore/partstore/node/object"
)

func (c *call) getWebsite(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	site, err := ReadWebsite(document)
	if err != nil {
		return err
	}
	site.Space = namespace
	return c.xml(site)
}

func (c *call) putWebsite(ctx context.Context) error {
	var site website.Config
	if err := c.readXML(&site); err != nil {
		return err
	}
	document, err := StoredWebsite(site)
	if err != nil {
		return object.Refuse(signature.InvalidArgument, "Invalid website configuration: %v", err)
	}
	return c.keep(ctx, document, http.StatusOK)
}

const maxWebsiteRedirect = 2048

// checkWebsiteRedirect validates x-amz-website-redirect-location.
func (c *call) checkWebsiteRedirect(ctx context.Context) error {
	values := c.r.Header.Values(object.WebsiteRedirect)
	switch location := strings.Join(values, ","); {
	case location == "":
		return nil
	case len(values) > 1 || len(location) > maxWebsiteRedirect || !api.IsHeaderValue(location):
		return object.Refuse(errInvalidRedirect, "The website redirect location must be one line of at most %d bytes.", maxWebsiteRedirect)
	case !strings.HasPrefix(location, "/") && !strings.HasPrefix(location, "http://") && !strings.HasPrefix(location, "https://"):
		return errInvalidRedirect
	}
	return c.Objects.AdmitSetting(ctx, c.bucket.Name, metadata.SettingWebsite, nil) // it needs the same cluster version
}

// StoredWebsite validates a configuration as PutBucketWebsite does, and returns its stored form.
func StoredWebsite(site website.Config) ([]byte, error) {
	if err := site.Check(); err != nil {
		return nil, err
	}
	site.Space = ""
	return storedXML(metadata.SettingWebsite, site)
}

// ReadWebsite parses the stored form of a website configuration.
func ReadWebsite(document []byte) (site website.Config, err error) {
	if len(document) == 0 {
		return site, unset["website"]
	}
	if err := readKept(document, &site); err != nil {
		return site, err
	}
	return site, site.Check()
}

// MigratedWebsite returns the stored form of another store's website configuration.
func MigratedWebsite(document []byte) ([]byte, error) {
	var site website.Config
	if err := parseStrictXML(document, maxSettingElements, &site); err != nil {
		return nil, err
	}
	return StoredWebsite(site)
}
