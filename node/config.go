package node

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/dialect"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/provision/manifest"
	"github.com/partstore/partstore/node/s3"
	"github.com/partstore/partstore/node/support"
	"github.com/partstore/partstore/node/target"
)

// Config says how to run one node. The zero value of every optional field is a
// working default, which WithDefaults has; required fields are marked.
type Config struct {
	// DataDir holds the node's identity, its registry copy and a store.
	// Required; made if absent.
	DataDir string

	// StoreDirs are directories of further stores, each on a drive of its own,
	// besides the one in DataDir. They must exist; an empty one gets a store. At
	// most cluster.MaxCompactStores - 1; before cluster version 7, only cluster.MaxStores
	// drives are used.
	StoreDirs []string

	// NoChunksInDataDir leaves out the store in DataDir, so that only StoreDirs hold chunks. A node
	// that has such a store refuses to start until it is moved to StoreDirs, or drained and marked dead.
	NoChunksInDataDir bool

	// Temporary says that DataDir is deleted when the process ends. The node then writes no marker
	// files outside it, by which a later start would recognize a drive that is not mounted.
	Temporary bool

	// Name is the operator's name for the node, unique in the cluster. It is
	// recorded in DataDir and must not change. Default: that; for a new node, the host
	// name, made unique with the node's ID if needed.
	Name string

	// Zone is the node's failure domain.
	Zone string

	// ClientListen, PeerListen, GossipListen and AdminListen are host:port addresses to
	// listen on. Port 0 picks a free port.
	ClientListen, PeerListen, GossipListen, AdminListen string

	// S3Listen is the same for clients that speak S3, or "off". "auto" is ":9000", or
	// "off" if that port is taken.
	S3Listen string

	// ConsoleListen is the same for the web console. "auto" is "127.0.0.1:9001", or "off" if that
	// port is taken.
	ConsoleListen string

	// WebsiteListen is the address at which buckets are served as websites. Default: "off".
	WebsiteListen string

	// WebsiteDomains are the domains below which a host name is the website of a bucket.
	WebsiteDomains []string

	// InContainer changes the address of "auto" in ConsoleListen to ":9001", because a container's
	// loopback address cannot be published.
	InContainer bool

	// ConsoleURL and S3URL are the addresses at which browsers reach the console and the S3 API, such
	// as "https://s3.example.com". They must differ. Default for S3URL: the console's host name with
	// the port of S3Listen.
	ConsoleURL, S3URL string

	// ClientTLSCert and ClientTLSKey are PEM files, read again when they change. With them
	// clients must speak TLS, and so must operators on other machines. Default: plain HTTP.
	ClientTLSCert, ClientTLSKey string

	// ClientCertificate is used instead of those files and never reloaded. It is for a process that
	// gives up the permission to read them.
	ClientCertificate *front.Certificate

	// PeerTLS says whether nodes talk to each other by mutual TLS: "on", "off" or "auto",
	// which is on unless PeerListen is a loopback address. It must come to the same on
	// every node.
	PeerTLS string

	// Advertise is the host name or IP address under which peers reach this
	// node. Default: the address of PeerListen if it names one, else the
	// address of the interface that leads to the first seed on another machine.
	Advertise string

	// Seeds are gossip addresses, host:port, of nodes to join. A node's own
	// address among them is harmless.
	Seeds []string

	// BootstrapExpect is the number of nodes that found a new cluster together.
	// It has no effect on a node that already belongs to a cluster. It must be
	// more than half of the nodes that have it and may start at that time. Default:
	// a node with Seeds joins their cluster, or waits for it; one without founds a
	// cluster of its own.
	BootstrapExpect int

	// Scheme for new parts of a new cluster. Default: it follows the stores there are.
	Scheme layout.Scheme

	// SmallPartLimit is the largest part, in bytes, that this node stores as full copies instead
	// of erasure coding it; at most layout.SmallPartSize, which applies before cluster version 7.
	SmallPartLimit int

	// AccessKeyID and SecretAccessKey are the root credential of the client
	// API. Required, and so is ClusterSecret, unless DataDir keeps them or the node
	// founds a cluster of its own: then it makes what is missing, SealingKeys too.
	AccessKeyID, SecretAccessKey string

	// AllowShortSecrets accepts secrets of fewer than 16 bytes for imported access keys.
	AllowShortSecrets bool

	// SealingKeys seal the secrets of all other access keys, and data keys: base64 of
	// 32 bytes each, separated by commas or white space, the same on every node. The
	// first seals, all open. Without one there is neither.
	SealingKeys string

	// PrimarySealingKey is put in front of SealingKeys and of the keys that DataDir keeps, which
	// all keep opening. The node does not save it. Default: none.
	PrimarySealingKey string

	// KeepSavedSealingKeys lets the keys that DataDir keeps go on opening although SealingKeys is set.
	KeepSavedSealingKeys bool

	// DefaultEncryption encrypts new objects and uploads in every bucket with SSE-S3.
	DefaultEncryption bool

	// ClusterSecret authenticates nodes to each other and encrypts gossip; at
	// least 16 bytes, the same on every node.
	ClusterSecret string

	// Invitation is what the cluster that the node is to join handed to it (see
	// Accept). It counts where nothing else is set, and is kept. It has no effect on a
	// node that already belongs to a cluster.
	Invitation *datadir.Secrets

	// AdminToken is the bearer token of the admin API. Required unless
	// AdminListen is a loopback address, or there is an AdminTokensFile.
	AdminToken string

	// AdminTokensFile has further tokens, each with a name and a role (admin.ReadTokens).
	AdminTokensFile string

	// AdminLocalAccess applies while neither of these is set. Default: LocalAccessAuto.
	AdminLocalAccess LocalAccess

	// BaseDomains are the domains clients address, such as "qs.example.com"; a host name
	// below one names a bucket or zone. QingStorZone is the zone ID shown to clients.
	BaseDomains []string

	// WebsiteURL is one of the website domains as browsers reach it, such as https://sites.example.com.
	WebsiteURL   string
	QingStorZone string

	// S3Region is the region of all buckets, as S3 clients see it.
	S3Region string

	// MinIOLiveDelay is the longest time for which /minio/health/live fails while the node starts.
	// Default: it never fails.
	MinIOLiveDelay time.Duration

	// CustomDomains are the domains below which users may bind host names to
	// their buckets. Default: none.
	CustomDomains []string

	// CORSOrigins are the web origins, such as "https://app.example.com", that may use
	// STS, ListBuckets and buckets without CORS rules through the S3 API. Default: none.
	CORSOrigins []string

	// S3SignatureV2 is whether the S3 API accepts Signature Version 2: "on" or "off".
	// Default: "on".
	S3SignatureV2 string

	// S3ACLHeaders is how the S3 API treats ACL headers where ACLs are disabled. Default: s3.RefuseACLHeaders.
	S3ACLHeaders s3.ACLHeaders

	// S3MaxPutSize is the largest object, in bytes, that one S3 PUT, form or copy may write. Default: 5 GiB.
	S3MaxPutSize int

	// FetchHosts are the servers that clients may have objects fetched from:
	// host, or host:port for other than the usual port. Addresses that are not
	// public are never asked. Default: none.
	FetchHosts []string

	// FetchPublic reports whether an address of such a server may be contacted. Only tests
	// set it, to reach their own servers. Default: addresses of the public internet.
	FetchPublic func(netip.Addr) bool

	// TrustedProxies are the networks, such as "10.0.0.0/8", of proxies that are
	// believed about whose request they pass on. Default: none.
	TrustedProxies []string

	// Buckets are created for the root user at each start if they are missing, before clients
	// are served: NAME, or NAME:download for one whose objects anyone may download.
	Buckets []string

	// Webhooks are targets that each start creates or updates, and RemovedWebhooks names those that
	// it deletes, both before clients are served. WebhookCreated is called for each that did not exist.
	Webhooks        []target.Webhook
	RemovedWebhooks []string
	WebhookCreated  func(name string) error

	// Provision is applied after Buckets, also before clients are served. Default: none.
	Provision *manifest.Document

	// MaxBuckets bounds the buckets of a user, and MaxOpenUploads the unfinished uploads
	// of a bucket. What is there stays.
	MaxBuckets, MaxOpenUploads int

	// MaxUploadAge is how long an upload may be unfinished before it is aborted.
	// Default: for ever, for its parts were acknowledged.
	MaxUploadAge time.Duration

	// MaxUploadIdle is how long an upload may receive no part before it is aborted. Downtime does
	// not count. Default: for ever.
	MaxUploadIdle time.Duration

	// TrustClock ends compliance locks at their date by the system clock, even after downtime.
	// Default: downtime extends them, so that a clock that is set ahead cannot end them early.
	TrustClock bool

	// RegistryTimeout bounds how long a request waits for the registry through an election
	// before it is answered 503.
	RegistryTimeout time.Duration

	// ElectionTimeout is how long the registry goes without its leader before it elects
	// another. Shorter makes a shorter pause when a leader dies; too short makes a busy
	// machine elect for nothing.
	ElectionTimeout time.Duration

	// GossipProbeTimeout is how long a gossip probe waits for a response. It should exceed the
	// round trip between nodes. Detecting an offline node takes about 15 times as long.
	GossipProbeTimeout time.Duration

	// SnapshotEntries is how many log entries make a snapshot of the registry worth while;
	// a few more stay in the log behind it. A node that missed more is brought up by a
	// snapshot.
	SnapshotEntries int

	// RegistryCache limits the memory that caches the registry's rows, in bytes. Default: 1/32 of
	// the memory of the machine or container, from 64 MiB to 4 GiB; below 1 GiB of memory, 1/16.
	RegistryCache int

	// BackupDir gets a backup of the registry every BackupInterval, and keeps the last
	// BackupKeep of this node. It is made if absent. "off": no backups. Default: backups/ in
	// DataDir.
	BackupDir      string
	BackupInterval time.Duration
	BackupKeep     int

	// GCGrace is how long the chunks of deleted, replaced and aborted uploads wait before
	// they are freed, in registry time: a reader that takes longer may be cut off.
	GCGrace time.Duration

	// GCInterval is the pause between two looks at what is to be freed.
	GCInterval time.Duration

	// OrphanInterval is the pause between two passes over each of the node's stores that
	// look for chunks no record names.
	OrphanInterval time.Duration

	// PayloadMemory bounds the payload this node holds in memory for its own clients, in
	// MiB. Requests wait for it in a queue. Default: it grows with the memory of the machine or container.
	PayloadMemory int

	// QueueTimeout is how long a queue may stand still before its requests get 503. Default: 50s.
	QueueTimeout time.Duration

	// DriveType is how the drives are accessed: "auto", "ssd" or "hdd". Default: "auto".
	DriveType string

	// IgnoreSharedHardware keeps the node from reporting its host and disks, so that they count as separate.
	IgnoreSharedHardware bool

	// HealInterval is the pause between two passes over the part records that look for
	// chunks missing on the node's stores.
	HealInterval time.Duration

	// HealBandwidth is how many bytes a second the node moves to rebuild chunks, what it
	// reads for that included. 0: as many as the drives and links have spare.
	HealBandwidth int

	// OutGrace is how long a node does not answer the leader of the registry before its
	// stores are out and their slots go to others.
	OutGrace time.Duration

	// Rebalance is whether stores with fewer slots than others are filled up: "on" or
	// "off".
	Rebalance string

	// ScrubPeriod is how long the node takes to read a whole store once and verify every
	// byte. Zero: repair.DefaultScrubPeriod of each drive's size.
	ScrubPeriod time.Duration

	// FeedBucketLimit and FeedTotalLimit bound the change feed of one bucket and of all buckets, in
	// bytes. The leader's values apply.
	FeedBucketLimit, FeedTotalLimit int

	// ReplicationScanInterval is the time between two comparisons of a bucket with its destination.
	ReplicationScanInterval time.Duration

	// FeedInterval is how often consumers of the change feed store their progress. Their other
	// delays are multiples of it. Tests shorten it.
	FeedInterval time.Duration

	// StallTimeout is how long a client may send nothing of a body it announced, or take
	// nothing of an answer, before its connection is cut. A client that is merely slow
	// never is.
	StallTimeout time.Duration

	// AccessLog is which client requests are logged: "off", "errors", "all", or "1/100" for a
	// share of them and all errors. AccessLogPath has the lines; "-" is standard output.
	AccessLog, AccessLogPath string

	// BucketLogInterval is how long a node collects the requests for a bucket's log before it
	// writes them. Tests shorten it.
	BucketLogInterval time.Duration

	// DrainTimeout bounds how long Run waits for requests in flight after its context
	// ended.
	DrainTimeout time.Duration

	// DialPeer and GossipReachable are how the node reaches others, by peer
	// protocol and by gossip. Tests cut the network with them. Default: the
	// real network.
	DialPeer        func(ctx context.Context, network, addr string) (net.Conn, error)
	GossipReachable func(addr string) bool

	// StoreFS holds the stores, and Now is the wall clock. Tests fill the drives and
	// set the clock wrong with them. Defaults: the operating system's.
	StoreFS vfs.FS
	Now     func() time.Time

	// Greet is called once in the life of a node that made its secrets, or was handed them,
	// as soon as it serves: nobody knows them yet. An error has it called again at the
	// next start. Default: nobody is told.
	Greet func(Greeting) error

	// Logger receives all logs of the node. Default: discard.
	Logger *slog.Logger

	// RecentLog and ShownSettings go into support bundles: the end of what Logger received,
	// and the settings by the names that operators know, secrets hidden. Default: nothing.
	RecentLog     *support.Log
	ShownSettings map[string]string

	// SettingsFile, SettingFiles and OtherSettings go into backups of the node. SettingsFile is the
	// absolute path of the settings file, if any. SettingFiles are the absolute paths of the files that
	// the settings and the provisioning document refer to. OtherSettings are the values that do not come
	// from that file, secrets included, by PARTSTORE_* variable; DataDir and StoreDirs are left out.
	SettingsFile  string
	SettingFiles  []string
	OtherSettings map[string]string

	// SettingCopies go into backups in place of those files that the process may no longer read.
	SettingCopies []admin.BackupFile
}

// WithDefaults returns c with every optional field set: the only list of defaults.
func (c Config) WithDefaults() Config {
	c.Zone = cmp.Or(c.Zone, "default")
	c.ClientListen = cmp.Or(c.ClientListen, ":7070")
	c.S3Listen = cmp.Or(c.S3Listen, "auto")
	c.ConsoleListen = cmp.Or(c.ConsoleListen, "auto")
	c.WebsiteListen = cmp.Or(c.WebsiteListen, "off")
	c.PeerListen = cmp.Or(c.PeerListen, ":7071")
	c.GossipListen = cmp.Or(c.GossipListen, ":7072")
	c.AdminListen = cmp.Or(c.AdminListen, "127.0.0.1:7073")
	c.AdminLocalAccess = cmp.Or(c.AdminLocalAccess, LocalAccessAuto)
	c.PeerTLS = cmp.Or(c.PeerTLS, "auto")
	c.QingStorZone = cmp.Or(c.QingStorZone, "pek3a")
	c.S3Region = cmp.Or(c.S3Region, dialect.Region)
	c.SmallPartLimit = cmp.Or(c.SmallPartLimit, layout.DefaultCopyLimit)
	c.MaxBuckets = cmp.Or(c.MaxBuckets, 10_000)
	c.MaxOpenUploads = cmp.Or(c.MaxOpenUploads, 100_000)
	c.RegistryTimeout = cmp.Or(c.RegistryTimeout, metadata.DefaultTimeout)
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, metadata.DefaultHeartbeatTimeout)
	c.GossipProbeTimeout = cmp.Or(c.GossipProbeTimeout, cluster.DefaultProbeTimeout)
	c.SnapshotEntries = cmp.Or(c.SnapshotEntries, int(metadata.DefaultSnapshotEntries))
	c.BackupInterval = cmp.Or(c.BackupInterval, 24*time.Hour)
	c.BackupKeep = cmp.Or(c.BackupKeep, 14)
	c.GCGrace = cmp.Or(c.GCGrace, 10*time.Minute)
	c.GCInterval = cmp.Or(c.GCInterval, 10*time.Second)
	c.OrphanInterval = cmp.Or(c.OrphanInterval, time.Hour)
	if c.PayloadMemory == 0 {
		c.PayloadMemory = defaultPayloadMemory(MemoryLimit())
	}
	c.HealInterval = cmp.Or(c.HealInterval, 10*time.Minute)
	c.OutGrace = cmp.Or(c.OutGrace, 10*time.Minute)
	c.Rebalance = cmp.Or(c.Rebalance, "on")
	c.S3SignatureV2 = cmp.Or(c.S3SignatureV2, "on")
	c.S3ACLHeaders = cmp.Or(c.S3ACLHeaders, s3.RefuseACLHeaders)
	c.S3MaxPutSize = cmp.Or(c.S3MaxPutSize, s3.DefaultMaxPutSize)
	c.FeedBucketLimit = cmp.Or(c.FeedBucketLimit, 256<<20)
	c.FeedTotalLimit = cmp.Or(c.FeedTotalLimit, 1<<30)
	c.ReplicationScanInterval = cmp.Or(c.ReplicationScanInterval, 24*time.Hour)
	c.FeedInterval = cmp.Or(c.FeedInterval, time.Second)
	c.BucketLogInterval = cmp.Or(c.BucketLogInterval, time.Minute)
	c.AccessLog = cmp.Or(c.AccessLog, "off")
	c.AccessLogPath = cmp.Or(c.AccessLogPath, "-")
	c.StallTimeout = cmp.Or(c.StallTimeout, time.Minute)
	c.QueueTimeout = cmp.Or(c.QueueTimeout, 50*time.Second)
	c.DriveType = cmp.Or(c.DriveType, string(chunkstore.DriveAuto))
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 20*time.Second)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}
