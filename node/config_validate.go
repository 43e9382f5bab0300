package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/accesslog"
	"github.com/partstore/partstore/node/api/servers"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/configured"
	"github.com/partstore/partstore/node/ops/provision"
	"github.com/partstore/partstore/node/peer/gossip"
)

// Validate checks c, and returns one error that lists all problems. It first fills in unset fields from the
// defaults and from the secrets that are saved in DataDir. It also checks that the node can start in its
// directories.
func (c Config) Validate() error {
	// must run before withSecrets, which mixes saved secrets and seeds into c; this check needs only the
	// configured ones
	errDirs := c.checkDirectories()
	c, _, err := c.WithDefaults().withSecrets()
	errs := []error{
		err, c.ClusterValues().Validate(), c.checkRegistryCache(), c.checkLocalAccess(), c.checkBuckets(), c.checkProbeTimeout(), errDirs,
	}
	need := func(name, v string) {
		if v == "" {
			errs = append(errs, fmt.Errorf("%s is required", name))
		}
	}
	need("data directory", c.DataDir)
	if err == nil {
		errs = append(errs, c.checkProvision(), c.checkRestoredSecrets())
	}
	if len(c.StoreDirs) >= gossip.MaxCompactDrives {
		errs = append(errs, fmt.Errorf("store_dirs lists %d directories, but a node can have at most %d drives, including the data directory", len(c.StoreDirs), gossip.MaxCompactDrives))
	}
	if err == nil && (c.AccessKeyID == "" || c.SecretAccessKey == "" || c.ClusterSecret == "") {
		err = missingSecrets(c.DataDir)
		errs = append(errs, err)
	}
	// if the saved secrets are unreadable or lost, report only that error, and not each secret that is missing as
	// a result
	if err == nil {
		need("access key ID", c.AccessKeyID)
		need("secret access key", c.SecretAccessKey)
	}
	switch {
	case err != nil:
	case c.ClusterSecret == "":
		errs = append(errs, errors.New("cluster secret is required; set cluster_secret to the value on the other nodes, or add this node with \"partd join\""))
	case len(c.ClusterSecret) < minSecret:
		errs = append(errs, fmt.Errorf("cluster secret has %d bytes; at least %d are required", len(c.ClusterSecret), minSecret))
	}
	if err := c.Scheme.Validate(); err != nil && c.Scheme != (layout.Scheme{}) {
		errs = append(errs, err)
	}
	if err := c.checkEncryption(); err != nil {
		errs = append(errs, err)
	}
	if _, err := front.ParseProxies(c.TrustedProxies); err != nil {
		errs = append(errs, fmt.Errorf("trusted %w", err))
	}
	if _, err := c.loadCertificate(); err != nil {
		errs = append(errs, err)
	}
	if _, err := parseOrigin("website_url", c.WebsiteURL); err != nil {
		errs = append(errs, err)
	}
	if _, _, err := c.publicURLs(); err != nil {
		errs = append(errs, err)
	}
	if err := c.checkWebsite(); err != nil {
		errs = append(errs, err)
	}
	errs = append(errs, c.checkOwnValues())
	if c.BootstrapExpect < 0 {
		errs = append(errs, fmt.Errorf("bootstrap-expect must not be negative, but is %d", c.BootstrapExpect))
	}
	if _, err := accesslog.ParseChoice(c.AccessLog); err != nil {
		errs = append(errs, fmt.Errorf("access-log: %w", err))
	}
	if !slices.Contains([]string{"auto", "on", "off"}, c.PeerTLS) {
		errs = append(errs, fmt.Errorf("peer-tls must be auto, on or off, not %q", c.PeerTLS))
	}
	if !chunkstore.DriveType(c.DriveType).Valid() {
		errs = append(errs, fmt.Errorf("drive_type must be auto, ssd or hdd, not %q", c.DriveType))
	}
	if c.AdminTokensFile != "" {
		if _, err := admin.ReadTokens(c.AdminTokensFile); err != nil {
			errs = append(errs, fmt.Errorf("admin-tokens-file: %w", err))
		}
	} else if c.AdminToken == "" && !servers.IsLoopback(c.AdminListen) {
		errs = append(errs, fmt.Errorf("admin token is required when the admin API listens on %s", c.AdminListen))
	}
	return errors.Join(errs...)
}

func (c Config) checkProbeTimeout() error {
	if d := c.GossipProbeTimeout; d < gossip.MinProbeTimeout || d > gossip.MaxProbeTimeout {
		return fmt.Errorf("gossip_probe_timeout %s must be between %s and %s", d, gossip.MinProbeTimeout, gossip.MaxProbeTimeout)
	}
	return nil
}

// minSecret is the minimum length in bytes of a secret that is considered safe from guessing.
const minSecret = 16

// shortSecrets returns the names of the configured secrets that are shorter than minSecret. They cause a warning
// instead of an error, so that an existing cluster with such a secret can still start.
func (c Config) shortSecrets() (names []string) {
	for _, s := range []struct{ name, secret string }{{"secret access key", c.SecretAccessKey}, {"admin token", c.AdminToken}} {
		if s.secret != "" && len(s.secret) < minSecret {
			names = append(names, s.name)
		}
	}
	return names
}

func (c Config) checkBuckets() error {
	_, err := configured.ParseBuckets(c.Buckets)
	return err
}

// checkProvision validates Config.Provision, the document that declares buckets, users and access keys. c must be
// a result of withSecrets, because the check needs the root access key and the key-encryption keys, which may be
// saved in DataDir.
func (c Config) checkProvision() error {
	ring, err := sealing.ParseRing(c.SealingKeys)
	if c.Provision == nil || err != nil { // err is not returned, because checkEncryption already reports invalid keys
		return nil
	}
	if _, err := provision.Compile(c.Provision, &iam.Service{Ring: ring, RootKeyID: c.AccessKeyID, AllowShortSecrets: c.AllowShortSecrets}); err != nil {
		return fmt.Errorf("provision: %w", err)
	}
	return nil
}

// checkDirectories returns an error if the node must not start in the configured directories. Examples are a
// directory into which a backup was only partly restored, a directory with MinIO's data, and drives that still
// hold the data of an earlier node while the data directory is empty.
func (c Config) checkDirectories() error {
	err := errors.Join(datadir.CheckRestoring(c.DataDir), datadir.CheckNesting(c.DataDir), datadir.CheckMinIO(c.DataDir, c.StoreDirs))
	if c.NoChunksInDataDir {
		err = errors.Join(err, datadir.CheckNoOwnDrive(c.DataDir, c.StoreDirs))
	}
	if err == nil && c.isStandalone() {
		err = datadir.CheckLeftovers(c.DataDir, c.driveDirs(), c.ClusterSecret != "")
	}
	return err
}
