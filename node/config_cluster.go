package node

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"reflect"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
)

// ClusterValues returns a copy of the fields of c that are cluster settings. It is meant for partd.
func (c Config) ClusterValues() *clustersettings.Values {
	values := new(clustersettings.Values)
	copyClusterFields(values, &c)
	return values
}

// WithClusterValues returns a copy of c with other values in the fields that are cluster settings. It is meant for partd.
func (c Config) WithClusterValues(values *clustersettings.Values) Config {
	copyClusterFields(&c, values)
	return c
}

// copyClusterFields copies the fields of clustersettings.Values, which Config has under the same names.
func copyClusterFields[To, From Config | clustersettings.Values](to *To, from *From) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[clustersettings.Values]()) {
		source := reflect.ValueOf(from).Elem().FieldByName(field.Name)
		target := reflect.ValueOf(to).Elem().FieldByName(field.Name)
		target.Set(source.Convert(target.Type()))
	}
}

// withClusterDefaults fills in the defaults of the cluster settings, and records that they are only defaults.
func (c Config) withClusterDefaults() Config {
	values, defaults := c.ClusterValues(), clustersettings.Defaults()
	sources := map[string]string{}
	maps.Copy(sources, c.SettingSources)
	for _, s := range clustersettings.All() {
		if s.IsZero(values) && !s.IsZero(&defaults) {
			s.Copy(values, &defaults)
			sources[s.Key] = clustersettings.SourceDefault
		}
	}
	c.SettingSources = sources
	return c.WithClusterValues(values)
}

// overrides returns the sources of the cluster settings that c overrides, by key.
func (c Config) overrides() map[string]string {
	values := c.ClusterValues()
	sources := map[string]string{}
	for _, s := range clustersettings.All() {
		switch source := c.SettingSources[s.Key]; {
		case source == clustersettings.SourceDefault:
		case source != "":
			sources[s.Key] = source
		case !s.IsZero(values):
			sources[s.Key] = clustersettings.SourceProgram
		}
	}
	return sources
}

// newLiveSettings returns the cluster settings of a node that starts with c, which must have its defaults and secrets.
func (c Config) newLiveSettings() *clustersettings.Live {
	return clustersettings.New(clustersettings.Own{Values: *c.ClusterValues(), Sources: c.overrides(), Conflicts: c.conflicts})
}

// conflicts checks values against the settings of this machine.
func (c Config) conflicts(values *clustersettings.Values) []error {
	c = c.WithClusterValues(values)
	return []error{c.checkSealingKeys(), c.checkWebsiteURL(), c.checkBucketCount(), c.checkS3URL()}
}

// checkOwnValues checks the machine's settings against the cluster settings whose values are known before the registry
// opens: those that c overrides, and all of them on a node that bootstraps a cluster alone.
func (c Config) checkOwnValues() error {
	isNew := (len(c.Seeds) == 0 || c.BootstrapExpect == 1) && !datadir.HasCluster(c.DataDir)
	overrides := c.overrides()
	var errs []error
	if isNew || overrides["website_domains"] != "" {
		errs = append(errs, c.checkWebsiteURL())
	}
	if isNew || overrides["max_buckets"] != "" {
		errs = append(errs, c.checkBucketCount())
	}
	return errors.Join(errs...)
}

func (c Config) checkWebsiteURL() error {
	if origin, _ := parseOrigin("website_url", c.WebsiteURL); origin == "" { // Validate reports an invalid URL
		return nil
	}
	_, err := c.websiteOrigin(c.WebsiteDomains)
	return err
}

func (c Config) checkBucketCount() error {
	if len(c.Buckets) > c.MaxBuckets {
		return fmt.Errorf("buckets: %d are listed, but max_buckets is %d", len(c.Buckets), c.MaxBuckets)
	}
	return nil
}

// checkS3URL refuses a base domain that would turn the address of the S3 API into the name of a bucket.
func (c Config) checkS3URL() error {
	u, err := url.Parse(c.S3URL)
	if err != nil {
		return err
	}
	host := front.NormalHost(u.Host)
	if bucket, domain := front.NewDomains(c.BaseDomains).Split(host); bucket != "" {
		return fmt.Errorf("with %s in base_domains, requests to s3_url would go to the bucket %q; list %s too", domain, bucket, host)
	}
	return nil
}
