package main

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// serveConfig is what the settings amount to.
type serveConfig struct {
	node      node.Config
	logLevel  slog.Level
	logFormat string

	provision provisionSource

	suspicions []suspicion

	switchedTo string // the user that root continued as, if any
}

// setting is one thing an operator can set. The same name serves everywhere:
// data_dir in the file is --data-dir as a flag and PARTSTORE_DATA_DIR in the
// environment.
type setting struct {
	key   string
	alias string // another key that means the same, if any
	kind  string // what a value looks like, for people
	help  string
	// secret settings never show their value, have no flag of their own (flags
	// show in the process list) and may be read from a file: key_file.
	secret bool
	// cluster settings are declared in package clustersettings, which also lists the keys of all others.
	cluster bool
	within  settingtype.Range
	field
}

// field is where a setting goes.
type field = settingtype.Field[serveConfig]

// defaults is what counts where nothing is set.
var defaults = serveConfig{node: node.Config{}.WithDefaults(), logFormat: "text"}

// settings is the only list of them: flags, environment, file, "config check"
// and docs/reference/configuration.md all come from here.
var settings = []setting{
	{key: "data_dir", kind: "path", help: "directory for the node's identity, its copy of the registry and, unless chunks_in_data_dir is false, its first drive; required",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.DataDir })},
	{key: "store_dirs", alias: "drive_dirs", kind: "list of paths", help: "up to 63 additional drives, one directory per drive; each directory must exist, and an empty one is initialized automatically; drives added with \"partctl drive add\" need not be listed",
		field: settingtype.List(func(c *serveConfig) *[]string { return &c.node.StoreDirs })},
	{key: "drive_type", kind: "auto, ssd or hdd", help: "how this node accesses its drives: ssd writes concurrently, which also suits arrays and network volumes; hdd makes long writes and reads, one at a time; auto decides for each drive by the time of its syncs",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.DriveType })},
	{key: "ignore_shared_hardware", kind: booleanKind, help: "count this node as its own host and each of its drives as its own disk, even if they seem to be shared; health can then promise more fault tolerance and space than there is, so set it only if drives_shared or host_shared is wrong",
		field: settingtype.Boolean(func(c *serveConfig) *bool { return &c.node.IgnoreSharedHardware })},
	{key: "chunks_in_data_dir", kind: booleanKind, help: "store chunks in data_dir as well as in store_dirs; set it to false to keep only the registry there, for example on a small SSD; on an existing node, first move or drain the drive in data_dir",
		field: negated(func(c *serveConfig) *bool { return &c.node.NoChunksInDataDir })},
	{key: "name", kind: "text", help: "node name, which must be unique in the cluster and cannot be changed later; default: the host name if it is unique, otherwise a generated name",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Name })},
	{key: "zone", kind: "text", help: "failure domain of the node; chunks are spread across zones; write zone/rack to name a rack in a zone",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Zone })},
	{key: "qingstor_listen", alias: "client_listen", kind: "host:port", help: "listen address of the QingStor API",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.ClientListen })},
	{key: "s3_listen", kind: "host:port, auto or off", help: "listen address of the S3 API; auto means :9000, or off if that port is in use",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.S3Listen })},
	{key: "s3_url", kind: "URL", help: "address at which browsers reach the S3 API, such as https://s3.example.com; the console uses it in shared links and client settings; default: the console's host name with the port of s3_listen",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.S3URL })},
	{key: "console_listen", kind: "host:port, auto or off", help: "listen address of the web console; auto means 127.0.0.1:9001 (:9001 in the container image), or off if that port is in use",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.ConsoleListen })},
	{key: "website_url", kind: "URL", help: "one of website_domains as browsers reach it through a proxy, such as https://sites.example.com; used to show the addresses of sites; default: none",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.WebsiteURL })},
	{key: "console_url", kind: "URL", help: "address at which browsers reach the console, such as https://console.example.com or https://example.com/console; required for OIDC sign-in, and under a path that the proxy does not remove; its host name or port must differ from that of s3_url; default: none",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.ConsoleURL })},
	{key: "website_listen", kind: "host:port or off", help: "listen address for buckets that are published as websites",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.WebsiteListen })},
	clusterSetting("website_domains"),
	{key: "peer_listen", kind: "host:port", help: "listen address for traffic between nodes",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.PeerListen })},
	{key: "gossip_listen", kind: "host:port", help: "listen address for membership gossip, on TCP and UDP",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.GossipListen })},
	{key: "admin_listen", kind: "host:port", help: "listen address of the admin API, status page, health probes and metrics",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.AdminListen })},
	{key: "client_tls_cert", kind: "path", help: "PEM file with the TLS certificate and its chain, reloaded automatically when it changes; when set, clients and remote admin connections must use HTTPS; default: plain HTTP",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.ClientTLSCert })},
	{key: "client_tls_key", kind: "path", help: "PEM file with the private key for client_tls_cert",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.ClientTLSKey })},
	{key: "peer_tls", kind: "auto, on or off", help: "mutual TLS between nodes; must be the same on all nodes; auto means on, unless peer_listen is a loopback address",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.PeerTLS })},
	{key: "advertise", kind: "host", help: "host name or IP address at which other nodes reach this node; " +
		"default: the host in peer_listen, the last address that worked, or that of the route to the first remote seed",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Advertise })},
	{key: "seeds", kind: "list of host:port", help: "gossip addresses of the nodes to join; a DNS name can resolve to several nodes, and the list can include this node; an existing member also tries the last known addresses of the other nodes",
		field: settingtype.List(func(c *serveConfig) *[]string { return &c.node.Seeds })},
	{key: "bootstrap_expect", kind: "count", help: "number of nodes that bootstrap a new cluster together; ignored once the node is in a cluster; default: a node with seeds waits to join their cluster, and a node without seeds bootstraps its own",
		within: settingtype.Range{Min: "1", High: "100"},
		field:  count(func(c *serveConfig) *int { return &c.node.BootstrapExpect })},
	{key: "scheme", kind: "k+m or auto", help: "erasure coding scheme of a new cluster, as data+parity chunks, such as 4+2; auto chooses one for the nodes and drives, up to 12+4, and widens it up to 4+2 as you add drives; use partctl scheme set to change it later",
		field: field{
			Set: func(c *serveConfig, s string) (err error) {
				if c.node.Scheme = (layout.Scheme{}); s != "auto" {
					c.node.Scheme, err = layout.ParseScheme(strings.TrimSpace(s))
				}
				return err
			},
			Get: func(c *serveConfig) string {
				if c.node.Scheme == (layout.Scheme{}) {
					return "auto"
				}
				return c.node.Scheme.String()
			},
		}},
	{key: "access_key_id", kind: "text", help: "root access key ID; default: the one in secrets.json in data_dir, which a single node generates when it bootstraps and partd join copies from the cluster",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.AccessKeyID })},
	{key: "secret_access_key", kind: "secret", secret: true, help: "secret of the root access key; at least 16 bytes in a new cluster; default: the one in secrets.json",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.SecretAccessKey })},
	{key: "allow_short_secrets", kind: booleanKind, help: "accept secrets shorter than 16 bytes, for secret_access_key in a new cluster and for imported or provisioned access keys; for development only; every start logs a warning about a short secret_access_key",
		field: settingtype.Boolean(func(c *serveConfig) *bool { return &c.node.AllowShortSecrets })},
	{key: "sealing_keys", kind: "secret", secret: true, help: "key-encryption keys that protect the secrets of access keys, targets and local KMS keys, and the data keys of SSE-S3 objects, which all require one; comma-separated, each 32 bytes in base64, the same on every node; the first key encrypts, and all keys decrypt; default: the ones in secrets.json",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.SealingKeys })},
	{key: "primary_sealing_key", kind: "secret", secret: true, help: "one key-encryption key that encrypts in place of the first of sealing_keys; those keys and the ones in secrets.json keep decrypting; 32 bytes in base64, the same on every node; default: none",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.PrimarySealingKey })},
	clusterSetting("default_encryption"),
	{key: "vault_address", kind: "URL", help: "address of the Vault or OpenBao server whose transit engine holds KMS keys, such as https://vault.example.com:8200; needs one of vault_token_file, vault_approle_id and vault_kubernetes_role; set it on every node",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.Address })},
	{key: "vault_namespace", kind: "text", help: "Vault namespace of the transit engine and the auth method",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.Namespace })},
	{key: "vault_ca_file", kind: "path", help: "PEM file with the CA certificates to trust for vault_address; default: the system's",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.CAFile })},
	{key: "vault_allow_http", kind: booleanKind, help: "allow an http:// vault_address that is not a loopback address; keys and tokens then cross the network unencrypted",
		field: settingtype.Boolean(func(c *serveConfig) *bool { return &c.node.Vault.AllowHTTP })},
	{key: "vault_token_file", kind: "path", help: "file with a Vault token; a changed file takes effect without a restart",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.TokenFile })},
	{key: "vault_approle_id", kind: "text", help: "role ID for signing in to Vault with AppRole; needs vault_approle_secret_file",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.AppRoleID })},
	{key: "vault_approle_secret_file", kind: "path", help: "file with the secret ID for vault_approle_id; it is read at each sign-in",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.AppRoleSecretFile })},
	{key: "vault_kubernetes_role", kind: "text", help: "Vault role for signing in with the pod's Kubernetes service account",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.KubernetesRole })},
	{key: "vault_kubernetes_token_file", kind: "path", help: "file with the service account token for vault_kubernetes_role; default: the pod's own",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.KubernetesTokenFile })},
	{key: "vault_auth_mount", kind: "text", help: "path at which the AppRole or Kubernetes auth method is mounted; default: approle or kubernetes",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.Vault.AuthMount })},
	{key: "cluster_secret", kind: "secret", secret: true, help: "secret that nodes use to authenticate each other; at least 16 bytes, the same on every node; default: the one in secrets.json",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.ClusterSecret })},
	{key: "admin_token", kind: "secret", secret: true, help: "bearer token for the admin API; at least 16 bytes in a new cluster; required unless admin_listen is a loopback address or admin_tokens_file is set; default: a generated token, which partctl finds when it runs as root or as the account of partd; admin_local_access then applies",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.AdminToken })},
	{key: "admin_tokens_file", kind: "path", help: "file with more admin API tokens, one NAME ROLE TOKEN per line, where ROLE is metrics, read or admin; changes take effect within one second; when set, the admin API always requires a token",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.AdminTokensFile })},
	{key: "admin_local_access", kind: "restricted or open",
		help: "which local accounts can make changes and read secrets through the admin API without a token; " +
			"restricted allows root and the account that runs partd, and open allows all",
		field: settingtype.Text(func(c *serveConfig) *node.LocalAccess { return &c.node.AdminLocalAccess })},
	clusterSetting("base_domains"),
	clusterSetting("s3_region"),
	clusterSetting("qingstor_zone"),
	clusterSetting("custom_domains"),
	clusterSetting("cors_origins"),
	clusterSetting("minio_admin_api"),
	clusterSetting("s3_signature_v2"),
	clusterSetting("s3_acl_headers"),
	clusterSetting("s3_max_put_size"),
	{key: "fetch_hosts", kind: "list of hosts", help: "hosts from which clients can ask the node to fetch objects, directly or as a bucket mirror, as host or host:port; addresses that are not public are always refused; default: fetching is disabled",
		field: settingtype.List(func(c *serveConfig) *[]string { return &c.node.FetchHosts })},
	{key: "trusted_proxies", kind: "list of networks", help: "networks of reverse proxies, such as 10.0.0.0/8, whose X-Forwarded-For, X-Forwarded-Proto and PROXY protocol headers are trusted; bucket policies then see the forwarded client address; default: none, so the address of the connection is used",
		field: settingtype.List(func(c *serveConfig) *[]string { return &c.node.TrustedProxies })},
	{key: "buckets", kind: "list of names", help: "buckets to create for the root user at each start if they are missing, before clients are served; NAME:download also allows public downloads, and applies only when the bucket is created",
		field: settingtype.List(func(c *serveConfig) *[]string { return &c.node.Buckets })},
	{key: provisionKey, kind: "text", secret: true,
		help: "provisioning document in YAML or JSON, which declares buckets, policies, users and access keys; " +
			"changes are applied at the next start, before clients are served; default: none",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.provision.text })},
	clusterSetting("max_buckets"),
	clusterSetting("max_open_uploads"),
	clusterSetting("max_upload_age"),
	clusterSetting("max_upload_idle"),
	{key: "trust_clock", kind: booleanKind, help: "end compliance locks at their date by the system clock, instead of extending them by the cluster's downtime; anyone who can set the clock ahead can then end them early; set the same value on every node",
		field: settingtype.Boolean(func(c *serveConfig) *bool { return &c.node.TrustClock })},
	{key: "registry_timeout", kind: "duration", help: "how long a request waits for the registry before it fails with status 503; twice as long while a faulty leader may be replaced, and up to six times as long while a drive is slow or spinning up, or the node is busy with many transfers",
		within: settingtype.Range{Min: "100ms", Low: "1s", High: "1m", Max: "1h"},
		field:  duration(func(c *serveConfig) *time.Duration { return &c.node.RegistryTimeout })},
	{key: "election_timeout", kind: "duration", help: "approximate time that followers wait for the registry leader before they start an election; when responses are slow, nodes automatically wait up to five times as long",
		within: settingtype.Range{Min: "50ms", Low: "200ms", High: "10s", Max: "5m"},
		field:  duration(func(c *serveConfig) *time.Duration { return &c.node.ElectionTimeout })},
	{key: "gossip_probe_timeout", kind: "duration",
		help: "how long a gossip probe waits for another node; set it above the round trip between nodes, to the same value on all of " +
			"them; detecting an offline node takes about 15 times as long",
		within: settingtype.Range{Min: "50ms", Max: "1s"},
		field:  duration(func(c *serveConfig) *time.Duration { return &c.node.GossipProbeTimeout })},
	{key: "registry_snapshot_entries", kind: "count", help: "number of Raft log entries between registry snapshots; a node that falls much further behind resyncs from a snapshot",
		within: settingtype.Range{Min: "16", Low: "1024", High: "1000000"},
		field:  count(func(c *serveConfig) *int { return &c.node.SnapshotEntries })},
	{key: "registry_cache", kind: "size",
		help: "memory for caching the registry's database, such as 2GiB; default: 1/32 of the memory of the machine or container, " +
			"from 64MiB to 4GiB, or 1/16 with less than 1GiB of memory",
		within: settingtype.Range{Min: "16MiB", High: "64GiB"},
		field:  size(func(c *serveConfig) *int { return &c.node.RegistryCache })},
	{key: "backup_dir", kind: "path", help: "directory for automatic registry backups, ideally on another machine; created if missing; off disables backups; default: the backups directory in data_dir, where they take at most 5% of the drive",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.BackupDir })},
	clusterSetting("backup_interval"),
	clusterSetting("backup_keep"),
	clusterSetting("gc_grace"),
	clusterSetting("gc_interval"),
	clusterSetting("orphan_interval"),
	clusterSetting("heal_interval"),
	clusterSetting("heal_bandwidth"),
	clusterSetting("out_grace"),
	clusterSetting("rebalance"),
	clusterSetting("scrub_period"),
	clusterSetting("feed_bucket_limit"),
	clusterSetting("feed_total_limit"),
	clusterSetting("replication_scan_interval"),
	{key: "payload_memory", kind: "MiB", help: "memory for request and response bodies, such as 1GiB; a number without a unit is MiB; no single client can use all of it; requests wait for it in a queue; default: grows with the memory of the machine or container, from 128MiB with 512MiB to 768MiB with 6GiB, and is 1/32 of it above 24GiB, up to 8GiB",
		within: settingtype.Range{Min: "1MiB", Low: "16MiB", High: "64GiB", Max: "512GiB"},
		field:  mebibytes(func(c *serveConfig) *int { return &c.node.PayloadMemory })},
	clusterSetting("queue_timeout"),
	clusterSetting("small_part_limit"),
	clusterSetting("stall_timeout"),
	{key: "drain_timeout", kind: "duration", help: "how long a node that is shutting down waits for running requests",
		within: settingtype.Range{Min: "1s", Low: "5s", High: "10m", Max: "1d"},
		field:  duration(func(c *serveConfig) *time.Duration { return &c.node.DrainTimeout })},
	{key: "access_log", kind: "off, errors, all or 1/N", help: "which client requests to write to the access log, as JSON lines; errors logs refused and failed requests; 1/N logs one in N requests and all errors",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.AccessLog })},
	{key: "access_log_path", kind: "path or -", help: "access log file, rotated at 100 MiB with ten files kept; - means standard output",
		field: settingtype.Text(func(c *serveConfig) *string { return &c.node.AccessLogPath })},
	{key: "log_level", kind: "debug, info, warn or error", help: "minimum level of log messages",
		field: field{
			Set: func(c *serveConfig, s string) error { return c.logLevel.UnmarshalText([]byte(s)) },
			Get: func(c *serveConfig) string { return strings.ToLower(c.logLevel.String()) },
		}},
	{key: "log_format", kind: "text or json", help: "format of the log on standard error",
		field: field{
			Set: func(c *serveConfig, s string) error {
				c.logFormat = s
				if s != "text" && s != "json" {
					return fmt.Errorf("%q is neither text nor json", s)
				}
				return nil
			},
			Get: func(c *serveConfig) string { return c.logFormat },
		}},
}

// clusterSetting returns a setting that belongs to the cluster, and that a node can override.
func clusterSetting(key string) setting {
	declared, err := clustersettings.Lookup(key)
	if err != nil {
		panic(err)
	}
	s := setting{key: key, kind: declared.Kind, help: declared.Help, cluster: true, within: declared.Range, field: field{
		Set: func(c *serveConfig, text string) error {
			values := c.node.ClusterValues()
			err := declared.Parse(values, text)
			c.node = c.node.WithClusterValues(values)
			return err
		},
		Get: func(c *serveConfig) string {
			values := c.node.ClusterValues()
			text := declared.Show(values)
			if declared.IsZero(values) && !strings.HasSuffix(declared.Kind, " or "+text) {
				return ""
			}
			return text
		},
	}}
	if declared.Measure != nil {
		s.Measure = func(c *serveConfig) settingtype.Quantity { return declared.Measure(c.node.ClusterValues()) }
	}
	return s
}

func flagName(key string) string { return strings.ReplaceAll(key, "_", "-") }
func envName(key string) string  { return envPrefix + strings.ToUpper(key) }

// names returns the keys under which the setting may be given: its own, its alias,
// and for a secret that of the file that holds it.
func (s setting) names() []string {
	if s.secret {
		return []string{s.key, s.key + fileSuffix}
	}
	if s.alias != "" {
		return []string{s.key, s.alias}
	}
	return []string{s.key}
}

// booleanKind is the kind of a setting whose flag needs no value.
const booleanKind = "true or false"

// negated is a boolean setting whose field holds the opposite, so that its default is true.
func negated(of func(*serveConfig) *bool) field {
	return field{
		Set: func(c *serveConfig, s string) error {
			on, err := units.ParseBool(s)
			*of(c) = err == nil && !on
			return err
		},
		Get: func(c *serveConfig) string { return strconv.FormatBool(!*of(c)) },
	}
}

func count(of func(*serveConfig) *int) field     { return unsetIfZero(settingtype.Count(of)) }
func size(of func(*serveConfig) *int) field      { return unsetIfZero(settingtype.Size(of)) }
func mebibytes(of func(*serveConfig) *int) field { return unsetIfZero(settingtype.Mebibytes(of)) }

func duration(of func(*serveConfig) *time.Duration) field {
	return unsetIfZero(settingtype.Duration(of))
}

// unsetIfZero makes a field show "" for zero, which means that nothing is set.
func unsetIfZero(f field) field {
	get := f.Get
	f.Get = func(c *serveConfig) string {
		if text := get(c); text != get(new(serveConfig)) {
			return text
		}
		return ""
	}
	return f
}
