package node

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/transit"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/ops/support"
	"github.com/partstore/partstore/node/peer/gossip"
	"github.com/partstore/partstore/node/transfer/target"
)

// Config holds the settings of one node. A field is optional unless its comment says that it is required, and its
// zero value selects the default. Most fields correspond to a setting in docs/reference/configuration.md. The
// terms are defined in docs/concepts.md; in particular, the registry is the metadata store that Raft
// replicates to every node.
//
// A node serves two client APIs for the same objects: the S3 API and the API of QingStor Object Storage.
type Config struct {
	// DataDir is the directory for the node's identity, its copy of the registry and its first drive. (A drive is
	// a directory that stores chunks of object data.) DataDir is required, and is created if it does not exist.
	DataDir string

	// StoreDirs are the directories of additional drives, normally each on its own disk. They must exist, and an
	// empty directory is initialized as a new drive. At most 63 directories (gossip.MaxCompactDrives - 1) may be
	// listed. Until the cluster is upgraded to cluster version 7, the node uses only 12 drives
	// (gossip.MaxDrives).
	StoreDirs []string

	// If NoChunksInDataDir is set, the node has no drive in DataDir, and stores chunks only in StoreDirs. A node
	// that already has a drive in DataDir then refuses to start. That drive must first be moved to a directory in
	// StoreDirs, or be drained and marked dead.
	NoChunksInDataDir bool

	// Temporary indicates that DataDir will be deleted when the process exits. Normally, a node writes marker
	// files outside DataDir. If DataDir is empty at a later start, those files tell the node that it is not new,
	// and that the disk with DataDir may not be mounted. A temporary node writes no such files.
	Temporary bool

	// Name is the node's name as operators see it. It must be unique in the cluster. It is saved in DataDir and
	// cannot be changed. Default: the saved name. A new node uses its host name, and appends part of its node ID
	// if another node already has that name.
	Name string

	// Zone is the node's failure domain, written as "zone" or "zone/rack". Chunks are spread across zones.
	// Default: "default".
	Zone string

	// ClientListen, PeerListen, GossipListen and AdminListen are the host:port listen addresses of the QingStor
	// API, the node-to-node protocol, gossip and the admin API, respectively. Port 0 selects a free port.
	// Defaults: ":7070", ":7071", ":7072" and "127.0.0.1:7073".
	ClientListen, PeerListen, GossipListen, AdminListen string

	// S3Listen is the listen address of the S3 API: host:port, "off" or "auto". The default, "auto", means
	// ":9000", or "off" if that port is in use.
	S3Listen string

	// ConsoleListen is the listen address of the web console: host:port, "off" or "auto". The default, "auto",
	// means "127.0.0.1:9001", or "off" if that port is in use.
	ConsoleListen string

	// WebsiteListen is the listen address at which buckets are served as websites: host:port or "off". Default:
	// "off".
	WebsiteListen string

	// WebsiteDomains are the domains for websites. The host name BUCKET.DOMAIN selects the website of that bucket.
	WebsiteDomains []string

	// InContainer indicates that the node runs in a container. "auto" in ConsoleListen then means ":9001" instead
	// of "127.0.0.1:9001", because a port on a container's loopback address cannot be published to the host.
	InContainer bool

	// ConsoleURL and S3URL are the URLs at which browsers reach the console and the S3 API, such as
	// "https://s3.example.com". They must have different origins, because an HTML object that is served through
	// the S3 API could otherwise steal console sessions. Only ConsoleURL may have a path. S3URL defaults to the
	// console's host name with the port of S3Listen.
	ConsoleURL, S3URL string

	// ClientTLSCert and ClientTLSKey are the paths of PEM files with a TLS certificate and its private key. The
	// node reloads the files when they change. If they are set, all clients must use TLS, and so must admin API
	// connections from other machines. Default: plain HTTP.
	ClientTLSCert, ClientTLSKey string

	// ClientCertificate, if not nil, is used instead of ClientTLSCert and ClientTLSKey, and is never reloaded. It
	// is for a process that drops its privileges and can then no longer read those files.
	ClientCertificate *front.Certificate

	// PeerTLS selects whether nodes use mutual TLS with each other: "on", "off" or "auto". TLS must be on for all
	// nodes or for none. The default, "auto", means "on" for a node that joined with a join token (see
	// JoinToken). For any other node, it means "off" if PeerListen is a loopback address, and "on" if it is not.
	PeerTLS string

	// Advertise is the host name or IP address at which other nodes reach this node. Default: the host in
	// PeerListen. If PeerListen has no host, the default is the last address that worked, or else the local
	// address through which this node reaches the first of Seeds that is on another machine.
	Advertise string

	// Seeds are the gossip addresses (host:port) of nodes in the cluster to join. The list may include this node.
	Seeds []string

	// BootstrapExpect is the number of nodes that bootstrap a new cluster together. It is ignored once the node
	// belongs to a cluster. It must be more than half the number of new nodes that may start at the same time with
	// this setting. Otherwise those nodes could bootstrap two separate clusters, as six nodes could with a value
	// of 3. Default: a node with Seeds waits until it can join the cluster of those nodes, and a node without
	// Seeds bootstraps a cluster alone.
	BootstrapExpect int

	// SeedsAreRunning says that Seeds resolve only to running nodes, like the headless Service of a StatefulSet. The node then
	// bootstraps only after it has reached all of them, because one may already have a cluster.
	SeedsAreRunning bool

	// Scheme is the erasure coding scheme with which a new cluster starts. Default: the cluster chooses a scheme
	// that suits its nodes and drives, and changes it as drives are added.
	Scheme layout.Scheme

	// SmallPartLimit is the size in bytes of the largest part (the data of one PUT) that this node stores as full
	// copies instead of erasure coding it. It must be between 1 KiB and layout.SmallPartSize. Before cluster
	// version 7, the setting is ignored, and the limit is layout.SmallPartSize. Default: 16 KiB.
	SmallPartLimit int

	// AccessKeyID and SecretAccessKey are the root user's credentials for the S3 and QingStor APIs. These two
	// fields and ClusterSecret are required, except in these cases:
	//
	//   - The values are already saved in DataDir.
	//   - JoinToken supplies the values.
	//   - The node bootstraps a cluster alone, and ClusterSecret is empty. The node then generates and saves the
	//     missing values, and also SealingKeys if that field is empty.
	AccessKeyID, SecretAccessKey string

	// ImplicitRootKey says that those credentials are a well-known default. They and their sessions then work only
	// from a loopback address, and not through a proxy.
	ImplicitRootKey bool

	// AllowShortSecrets allows imported and provisioned access keys to have secrets shorter than 16 bytes.
	AllowShortSecrets bool

	// SealingKeys lists the key-encryption keys. They encrypt the secrets in the registry, such as the secrets of
	// users' access keys, and the data keys of objects with server-side encryption (SSE-S3). Without a
	// key-encryption key, only the root access key can be used, and SSE-S3 is unavailable. Each key is 32 bytes in
	// base64, and keys are separated by commas or white space. The first key encrypts, and all keys decrypt. The
	// list must be the same on every node. Default: the keys saved in DataDir.
	SealingKeys string

	// PrimarySealingKey is an additional key-encryption key. If it is set, the node encrypts with it instead of
	// with the first key in SealingKeys. The keys in SealingKeys and those saved in DataDir are still used to
	// decrypt. The node does not save PrimarySealingKey. Default: none.
	PrimarySealingKey string

	// KeepSavedSealingKeys makes the node decrypt with the keys saved in DataDir in addition to SealingKeys. By
	// default, the saved keys are ignored if SealingKeys is set and PrimarySealingKey is not.
	KeepSavedSealingKeys bool

	// Vault says how to reach the Vault or OpenBao server that holds external KMS keys. The node never saves it or
	// sends it to another node. Default: none.
	Vault transit.Config

	// DefaultEncryption encrypts new objects and uploads in every bucket with SSE-S3, unless the client uses
	// SSE-C. It requires a key-encryption key.
	DefaultEncryption bool

	// ClusterSecret authenticates nodes to each other and encrypts gossip. It must be at least 16 bytes long and
	// the same on every node. See AccessKeyID for when it is required.
	ClusterSecret string

	// JoinToken holds the secrets and seeds of the cluster to join. To obtain it, call Accept with a join token
	// that a member of that cluster has issued. The node uses these values for the fields that are not set in this
	// Config, and saves them in DataDir. JoinToken has no effect on a node that already belongs to a cluster.
	Invitation *datadir.Secrets

	// AdminToken is the bearer token of the admin API. It is required unless AdminListen is a loopback address or
	// AdminTokensFile is set.
	AdminToken string

	// AdminTokenFile is the file from which AdminToken was read, or nil; see FollowTokenFile. Its current token replaces
	// AdminToken. It outlives the Node, so that reopening a node never brings back a revoked token.
	AdminTokenFile *TokenFile

	// AdminTokensFile is the path of a file with more admin API tokens, each with a name and a role. See
	// admin.ReadTokens for the format.
	AdminTokensFile string

	// AdminLocalAccess selects which local accounts can make changes and read secrets through the admin API
	// without a token. It applies only if AdminToken and AdminTokensFile are both empty. Default: LocalAccessRestricted.
	AdminLocalAccess LocalAccess

	// BaseDomains are the domains for virtual-hosted-style requests, such as "qs.example.com". In a request for a
	// subdomain of one of them, the subdomain names the bucket, the QingStor zone (see QingStorZone), or both.
	BaseDomains []string

	// WebsiteURL is the URL at which browsers reach the website listener, such as "https://sites.example.com". Its
	// host must be one of WebsiteDomains, or localhost. The node derives from it the URL that it shows to users
	// for a bucket's website, such as "https://BUCKET.sites.example.com/".
	WebsiteURL string

	// QingStorZone is the zone ID that QingStor clients see. It is unrelated to Zone. Default: "pek3a".
	QingStorZone string

	// S3Region is the region that S3 clients see for all buckets. Default: "us-east-1".
	S3Region string

	// MinIOLiveDelay makes the MinIO-compatible probe /minio/health/live fail while the node is starting, for at
	// most this long. Default: the probe never fails.
	MinIOLiveDelay time.Duration

	// MinIOVolume is the absolute path of the volume of a stopped MinIO server. Before it serves clients, the node
	// imports the volume's users and starts to migrate its buckets. It changes MinIO's files only when an operator
	// frees them. See CheckMinIOVolume. Default: none.
	MinIOVolume string

	// MinIOKMSSecretKey, MinIORootUser and MinIORootPassword decrypt a MinIO volume that the node reads through a
	// target with a file:// URL. They are the values that MinIO had in MINIO_KMS_SECRET_KEY (NAME:BASE64),
	// MINIO_ROOT_USER and MINIO_ROOT_PASSWORD. They give no access to the node. Without the KMS key, the volume's
	// SSE-S3 objects cannot be read. Its NAME is also the default key for SSE-KMS.
	MinIOKMSSecretKey, MinIORootUser, MinIORootPassword string

	// MinIOAdminAPI serves the routes of MinIO's admin API for users, policies, keys and quotas on the S3 port.
	MinIOAdminAPI bool

	// CustomDomains are the domains whose subdomains users may bind to their buckets, through the QingStor CNAME
	// API. A request for a bound host name goes to that bucket. Default: none.
	CustomDomains []string

	// CORSOrigins are the web origins, such as "https://app.example.com", from which browsers may make S3 requests
	// when no CORS rules of a bucket apply. That is the case for requests for temporary credentials (STS), for
	// ListBuckets, and for requests to buckets without CORS rules. Default: none.
	CORSOrigins []string

	// S3SignatureV2 selects whether the S3 API accepts Signature Version 2: "on" or "off". Default: "on".
	S3SignatureV2 string

	// S3ACLHeaders selects how the S3 API treats ACL headers in requests to a bucket that has ACLs disabled.
	// Default: s3.RefuseACLHeaders.
	S3ACLHeaders s3.ACLHeaders

	// S3MaxPutSize is the size in bytes of the largest object that one S3 PUT, form upload or copy may write.
	// Default: 5 GiB.
	S3MaxPutSize int

	// FetchHosts lists the servers for fetch requests, in which a client asks the node to download a URL and store
	// it as an object. Each entry is a host name, or host:port for a non-standard port. The node never contacts an
	// address that is not public, even for a listed host. Default: none, which disables fetching.
	FetchHosts []string

	// FetchPublic reports whether an IP address of a host in FetchHosts counts as public, and so may be contacted.
	// Only tests set it, to reach their own servers. Default: only addresses on the public internet count.
	FetchPublic func(netip.Addr) bool

	// TrustedProxies are the networks of reverse proxies, such as "10.0.0.0/8". For connections from these
	// networks, the node trusts the X-Forwarded-For, X-Forwarded-Proto and PROXY protocol headers. Default: none.
	TrustedProxies []string

	// Buckets lists buckets to create for the root user. At each start, before it serves clients, the node creates
	// those that are missing. An entry is NAME, or NAME:download to create the bucket with public downloads
	// allowed.
	Buckets []string

	// Webhooks lists notification targets to create or update, and RemovedWebhooks lists the names of targets to
	// delete. The node applies both at each start, before it serves clients. WebhookCreated, if not nil, is called
	// with the name of each target that the node had to create.
	Webhooks        []target.Webhook
	RemovedWebhooks []string
	WebhookCreated  func(name string) error

	// Provision is the provisioning document, which declares buckets, policies, users and access keys that should
	// exist. The node applies it after creating Buckets, and before it serves clients. Default: none.
	Provision *manifest.Document

	// MaxBuckets limits the number of buckets per user, and MaxOpenUploads limits the number of incomplete
	// multipart uploads per bucket. Lowering a limit does not remove existing buckets or uploads. Defaults: 10,000
	// and 100,000.
	MaxBuckets, MaxOpenUploads int

	// MaxUploadAge is the age at which an incomplete multipart upload is aborted. Default: no limit, because
	// aborting an upload deletes parts that were acknowledged to the client.
	MaxUploadAge time.Duration

	// MaxUploadIdle is how long a multipart upload may go without receiving a part before it is aborted. The
	// cluster's downtime does not count. If set, it must be at least one second. Default: no limit.
	MaxUploadIdle time.Duration

	// TrustClock makes object locks in compliance mode expire at their retention date according to the system
	// clock. By default, a lock counts only the time for which the cluster is running, so downtime extends the
	// lock. The default ensures that an operator cannot end a lock early by stopping the cluster and setting the
	// clock ahead.
	TrustClock bool

	// RegistryTimeout limits how long a request waits for the registry, for example during an election, before it
	// fails with status 503. A request may wait up to six times as long while a drive is slow or the node is
	// overloaded. Default: 5s.
	RegistryTimeout time.Duration

	// ElectionTimeout is roughly how long Raft followers wait to hear from the leader before they start an
	// election. A lower value shortens the outage when the leader fails, but a value that is too low causes
	// needless elections on busy machines. Default: 400ms.
	ElectionTimeout time.Duration

	// GossipProbeTimeout is how long a gossip probe waits for a response. It should exceed the round-trip time
	// between nodes. Detecting an offline node takes about 15 times this timeout. Default: 100ms.
	GossipProbeTimeout time.Duration

	// SnapshotEntries is the number of Raft log entries between snapshots of the registry. After a snapshot, the
	// log retains 1.25 times this many entries. A node that needs older entries to catch up receives a snapshot
	// instead. Default: 8192.
	SnapshotEntries int

	// RegistryCache limits the memory for caching the registry's database, in bytes. It must be at least 16 MiB.
	// The default is 1/32 of the memory that is available to the process (see MemoryLimit), but between 64 MiB and
	// 4 GiB. If less than 1 GiB is available, the default is instead 1/16 of the memory, but at least 16 MiB.
	RegistryCache int

	// BackupDir is the directory for automatic backups of the registry, or "off" to disable them. It is created if
	// it does not exist. The node writes a backup every BackupInterval, and keeps the newest BackupKeep of its own
	// backups. Defaults: the directory "backups" in DataDir, 24h and 14.
	BackupDir      string
	BackupInterval time.Duration
	BackupKeep     int

	// GCGrace is how long garbage collection keeps the chunks of deleted objects, overwritten objects and aborted
	// uploads. A download that is still running this long after its object was deleted or overwritten may fail.
	// GCGrace is measured with a monotonic clock that the registry keeps, not with the wall clock. Default: 10m.
	GCGrace time.Duration

	// GCInterval is the time between the starts of two garbage collection runs. Default: 10s.
	GCInterval time.Duration

	// OrphanInterval is the time between two scans of a drive for orphans, which are chunks that the registry does
	// not reference. Large clusters scan less often. Default: 1h.
	OrphanInterval time.Duration

	// PayloadMemory limits the memory for the request and response bodies of this node's clients, in MiB. When
	// that memory is used up, requests wait in a queue. Default: between 16 MiB and 8 GiB, depending on the result
	// of MemoryLimit.
	PayloadMemory int

	// QueueTimeout is how long a queue of waiting requests, such as the queue for PayloadMemory, may make no
	// progress before its requests fail with status 503. Default: 50s.
	QueueTimeout time.Duration

	// DriveType selects how the node accesses its drives. With "ssd", I/O operations run concurrently. With "hdd",
	// the node makes large sequential reads and writes, one at a time. With "auto", it chooses for each drive,
	// based on how long the drive's syncs take. Default: "auto".
	DriveType string

	// IgnoreSharedHardware stops the node from reporting which host and disks it uses. The cluster then treats the
	// node as a separate host even if other nodes run on the same machine, and each drive as a separate disk even
	// if several drives are on the same disk.
	IgnoreSharedHardware bool

	// HealInterval is the time between two healing passes. A pass finds the chunks that, according to the
	// registry, should be on this node's drives but are missing, and rebuilds them. Default: 10m.
	HealInterval time.Duration

	// HealBandwidth limits how many bytes per second the node reads and writes to rebuild, move and re-encode
	// chunks. Default: the node uses the spare bandwidth of its drives and network links.
	HealBandwidth int

	// OutGrace is how long a node may be unreachable before the leader marks its drives out and their data is
	// rebuilt on other drives. Default: 10m.
	OutGrace time.Duration

	// Rebalance selects whether data moves automatically to drives that hold less than their share, such as new
	// drives: "on" or "off". Default: "on".
	Rebalance string

	// ScrubPeriod is the time over which the node reads and verifies all data on a drive once. Default:
	// repair.DefaultScrubPeriod, which depends on the size of the drive.
	ScrubPeriod time.Duration

	// FeedBucketLimit limits the size in bytes of one bucket's change feed, which holds the changes that wait for
	// notification or replication. FeedTotalLimit limits the size of all feeds together. Only the values on the
	// current leader take effect. Defaults: 256 MiB and 1 GiB.
	FeedBucketLimit, FeedTotalLimit int

	// ReplicationScanInterval is the time between two scans that compare a replicated bucket with its destination.
	// Default: 24h.
	ReplicationScanInterval time.Duration

	// FeedInterval is how often the workers for notifications and replication save their position in a change
	// feed. Their other delays, such as the pause before a retry, are multiples of FeedInterval. Tests shorten it.
	// Default: 1s.
	FeedInterval time.Duration

	// StallTimeout is how long a client may stop sending its request body or reading its response before the node
	// closes the connection. This timeout does not apply to a client that is slow but makes progress. Default: 1m.
	StallTimeout time.Duration

	// AccessLog selects which client requests are logged: "off", "errors", "all", or "1/N" for one in N requests
	// and all errors. AccessLogPath is the log file, or "-" for standard output. Defaults: "off" and "-".
	AccessLog, AccessLogPath string

	// BucketLogInterval applies to S3 bucket logging, which writes the access log of one bucket as objects to
	// another bucket. It is how long the node buffers log records before it writes them. Tests shorten it.
	// Default: 1m.
	BucketLogInterval time.Duration

	// DrainTimeout limits how long Run waits for requests in flight after its context is canceled. Default: 20s.
	DrainTimeout time.Duration

	// DialPeer opens connections to other nodes, and GossipReachable reports whether gossip may be exchanged with
	// an address. Tests set them to simulate network partitions. Default: the real network, with every address
	// reachable.
	DialPeer        func(ctx context.Context, network, addr string) (net.Conn, error)
	GossipReachable func(addr string) bool

	// DialS3 opens connections to the S3 targets of replication and migration. Tests set it to simulate each node's
	// link. Default: the real network.
	DialS3 func(ctx context.Context, network, addr string) (net.Conn, error)

	// StoreFS is the file system of the drives, and Now returns the wall-clock time. Tests set them to simulate
	// failing or full drives and wrong clocks. Defaults: the operating system's file system and time.Now.
	StoreFS vfs.FS
	Now     func() time.Time

	// Greet, if not nil, shows the operator the access keys of a new node. It is called only on a node that
	// generated its cluster secret or received it through JoinToken. The call is made when the node is ready, or
	// after five seconds if the node is still not ready. If Greet returns an error, it is called again at the next
	// start. After Greet has succeeded, it is never called again.
	Greet func(Greeting) error

	// Logger receives all log messages of the node. Default: they are discarded.
	Logger *slog.Logger

	// RecentLog and ShownSettings, if set, are included in support bundles, which are archives of diagnostics.
	// RecentLog holds the latest messages that Logger received. ShownSettings maps the names of settings, as the
	// manual spells them, to their values. The caller must redact the secrets in ShownSettings.
	RecentLog     *support.Log
	ShownSettings map[string]string

	// SettingsFile, SettingFiles and OtherSettings describe the configuration that a backup of the whole node
	// includes. SettingsFile is the absolute path of the configuration file, if there is one. SettingFiles are the
	// absolute paths of the files that the settings and the provisioning document refer to. OtherSettings holds
	// the settings that do not come from SettingsFile, keyed by the name of their PARTSTORE_* environment
	// variable. OtherSettings includes secrets, but not DataDir and StoreDirs.
	SettingsFile  string
	SettingFiles  []string
	OtherSettings map[string]string

	// SettingSources says, by the key of a cluster setting, where its field in this Config came from, such as "flag".
	// With the source "default", a value that is set for the cluster replaces the field. With any other source, the
	// field overrides the cluster's value. A field without a source overrides it unless the field is zero.
	SettingSources map[string]string

	// SettingsOutOfRange holds, by key, the values from flags, variables and files that health reports as out of range.
	SettingsOutOfRange map[string]admin.OutOfRange

	// SettingCopies hold the contents of SettingsFile and SettingFiles, as CopySettingFiles read them before the
	// process dropped its privileges. A backup uses such a copy if the process can no longer read the file.
	SettingCopies []admin.BackupFile
}

// WithDefaults returns a copy of c in which unset fields have their default values. Fields whose default is
// determined later, such as Name, Advertise and Scheme, stay unset.
func (c Config) WithDefaults() Config {
	c = c.withClusterDefaults()
	c.Zone = cmp.Or(c.Zone, "default")
	c.ClientListen = cmp.Or(c.ClientListen, ":7070")
	c.S3Listen = cmp.Or(c.S3Listen, "auto")
	c.ConsoleListen = cmp.Or(c.ConsoleListen, "auto")
	c.WebsiteListen = cmp.Or(c.WebsiteListen, "off")
	c.PeerListen = cmp.Or(c.PeerListen, ":7071")
	c.GossipListen = cmp.Or(c.GossipListen, ":7072")
	c.AdminListen = cmp.Or(c.AdminListen, "127.0.0.1:7073")
	c.AdminLocalAccess = cmp.Or(c.AdminLocalAccess, LocalAccessRestricted)
	c.PeerTLS = cmp.Or(c.PeerTLS, "auto")
	c.RegistryTimeout = cmp.Or(c.RegistryTimeout, metadata.DefaultTimeout)
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, metadata.DefaultHeartbeatTimeout)
	c.GossipProbeTimeout = cmp.Or(c.GossipProbeTimeout, gossip.DefaultProbeTimeout)
	c.SnapshotEntries = cmp.Or(c.SnapshotEntries, int(metadata.DefaultSnapshotEntries))
	if c.PayloadMemory == 0 {
		c.PayloadMemory = defaultPayloadMemory(MemoryLimit())
	}
	c.FeedInterval = cmp.Or(c.FeedInterval, time.Second)
	c.BucketLogInterval = cmp.Or(c.BucketLogInterval, time.Minute)
	c.AccessLog = cmp.Or(c.AccessLog, "off")
	c.AccessLogPath = cmp.Or(c.AccessLogPath, "-")
	c.DriveType = cmp.Or(c.DriveType, string(chunkstore.DriveAuto))
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 20*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}
