package clustersettings

import (
	"time"

	"github.com/partstore/partstore/internal/settingtype"
)

// longest limits every duration. Above it, arithmetic could overflow on all nodes at once.
const longest = "3650d"

// table declares the settings that belong to the cluster.
var table = []Setting{
	{
		Key: "base_domains", Kind: "list of domains", ChangesAnswers: true, zero: "none", strict: checkBaseDomains,
		Help: "domains for virtual-hosted-style requests; a host name below one of them, or below localhost, names a bucket or QingStor " +
			"zone; *.example.com means the same as example.com",
		field: list(func(v *Values) *[]string { return &v.BaseDomains }),
	},
	{
		Key: "custom_domains", Kind: "list of domains", ChangesAnswers: true, zero: "none", check: checkCustomDomains,
		Help: "domains below which users can bind host names to their buckets (the QingStor CNAME API); do not list a domain that " +
			"contains the cluster's own host names, unless those are in base_domains; default: no new names can be bound, and existing " +
			"ones keep working",
		field: list(func(v *Values) *[]string { return &v.CustomDomains }),
	},
	{
		Key: "website_domains", Kind: "list of domains", ChangesAnswers: true, zero: "none", check: checkWebsiteDomains,
		Help: "domains for websites; website_listen serves a bucket as BUCKET.DOMAIN, and always as BUCKET.localhost; any other host name" +
			" must be the name of a bucket, or be bound to one",
		field: list(func(v *Values) *[]string { return &v.WebsiteDomains }),
	},
	{
		Key: "s3_region", Kind: "text", ChangesAnswers: true, check: checkRegion,
		Help:  "region of all buckets in S3 responses, events, the console and aws:RequestedRegion; requests can be signed for any region",
		field: text(func(v *Values) *string { return &v.S3Region }),
	},
	{
		Key: "qingstor_zone", Kind: "text", ChangesAnswers: true, strict: checkZone,
		Help:  "zone ID that QingStor clients see",
		field: text(func(v *Values) *string { return &v.QingStorZone }),
	},
	{
		Key: "cors_origins", Kind: "list of origins", ChangesAnswers: true, zero: "none", check: checkOrigins, strict: checkNewOrigins,
		Help: "CORS origins, such as https://app.example.com, that the S3 API allows for STS, ListBuckets and buckets without CORS rules;" +
			" * is a wildcard; at most 100; default: none",
		field: origins(func(v *Values) *[]string { return &v.CORSOrigins }),
	},
	{
		Key: "default_encryption", Kind: "true or false", ChangesAnswers: true,
		Help: "encrypt new objects in every bucket with SSE-S3, unless they use SSE-C or SSE-KMS; existing objects and open uploads stay " +
			"unencrypted, and appends to unencrypted objects are refused",
		field: boolean(func(v *Values) *bool { return &v.DefaultEncryption }),
	},
	{
		Key: "minio_admin_api", Kind: "true or false", ChangesAnswers: true,
		Help: "serve MinIO's admin API on the S3 port, so that mc admin can manage users, groups, policies, access keys and quotas; " +
			"\"partd server\" turns it on by default",
		field: boolean(func(v *Values) *bool { return &v.MinIOAdminAPI }),
	},
	{
		Key: "s3_signature_v2", Kind: "on or off", ChangesAnswers: true, check: checkSignatureV2,
		Help:  "whether the S3 API accepts Signature Version 2 in headers, presigned URLs and forms",
		field: word("on", func(v *Values) *string { return &v.S3SignatureV2 }),
	},
	{
		Key: "s3_acl_headers", Kind: "refuse, ignore or enable", ChangesAnswers: true, check: checkACLHeaders,
		Help: "what the S3 API does with ACL headers such as x-amz-acl: public-read in a bucket without ACLs: refuse them as Amazon does," +
			" or ignore them as MinIO does; enable creates new buckets with ACLs enabled",
		field: word("enable", func(v *Values) *string { return &v.S3ACLHeaders }),
	},
	{
		Key: "s3_max_put_size", Kind: "size", ChangesAnswers: true, check: checkMaxPutSize,
		Help:  "largest object that one S3 PUT, form or copy can write; an object above 5GiB is stored as several parts",
		Range: settingtype.Range{Min: "5GiB", Max: "5TiB"},
		field: size(func(v *Values) *int { return &v.S3MaxPutSize }),
	},
	{
		Key: "max_buckets", Kind: "count", ChangesAnswers: true,
		Help:  "maximum buckets per user; lowering it does not delete existing buckets",
		Range: settingtype.Range{Min: "1", High: "10000000"},
		field: count(func(v *Values) *int { return &v.MaxBuckets }),
	},
	{
		Key: "max_open_uploads", Kind: "count", ChangesAnswers: true,
		Help:  "maximum incomplete multipart uploads per bucket; lowering it does not abort existing uploads",
		Range: settingtype.Range{Min: "1", Low: "100", High: "10000000"},
		field: count(func(v *Values) *int { return &v.MaxOpenUploads }),
	},
	{
		Key: "small_part_limit", Kind: "size", check: checkSmallPartLimit,
		Help: "largest object or part that is stored as full copies instead of erasure coding it; copies are faster " +
			"and take more space; existing data is not rewritten",
		Range: settingtype.Range{Min: "1KiB", Max: "64KiB"},
		field: size(func(v *Values) *int { return &v.SmallPartLimit }),
	},
	{
		Key: "stall_timeout", Kind: "duration", ChangesAnswers: true,
		Help: "how long a client can stop sending a request body or reading a response before it is disconnected; a client that is only " +
			"slow is disconnected only while others wait for the memory that it holds",
		Range: settingtype.Range{Min: "1s", Low: "10s", High: "1h", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.StallTimeout }),
	},
	{
		Key: "queue_timeout", Kind: "duration", ChangesAnswers: true, check: checkQueueTimeout,
		Help: "how long a queue of requests can stand still before they fail with status 503; keep it below the timeouts of your clients " +
			"and proxies",
		Range: settingtype.Range{Min: "1s", Low: "5s", Max: "15m"},
		field: duration(func(v *Values) *time.Duration { return &v.QueueTimeout }),
	},
	{
		Key: "max_upload_age", Kind: "duration", ChangesAnswers: true, CanDelete: true, zero: "never",
		Help:  "abort incomplete multipart uploads older than this and delete their parts; checked at least hourly; default: never",
		Range: settingtype.Range{Min: "1s", Low: "1h", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.MaxUploadAge }),
	},
	{
		Key: "max_upload_idle", Kind: "duration", ChangesAnswers: true, CanDelete: true, zero: "never", check: checkUploadIdle,
		Help: "abort incomplete multipart uploads that have received no part for this long, and delete their parts; downtime does not " +
			"count; default: never",
		Range: settingtype.Range{Min: "1s", Low: "10m", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.MaxUploadIdle }),
	},
	{
		Key: "gc_grace", Kind: "duration", CanDelete: true,
		Help: "how long garbage collection keeps the chunks of deleted objects, overwritten objects and aborted uploads; a running " +
			"download extends it, and a nearly full drive shortens it",
		Range: settingtype.Range{Min: "1s", Low: "1m", High: "30d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.GCGrace }),
	},
	{
		Key: "gc_interval", Kind: "duration",
		Help:  "time between the starts of garbage collection runs; if a run takes longer, the next starts immediately",
		Range: settingtype.Range{Min: "1s", High: "1d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.GCInterval }),
	},
	{
		Key: "orphan_interval", Kind: "duration",
		Help:  "time between scans of a drive for orphaned chunks, which the registry does not reference; large clusters scan less often",
		Range: settingtype.Range{Min: "1s", Low: "5m", High: "30d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.OrphanInterval }),
	},
	{
		Key: "heal_interval", Kind: "duration",
		Help:  "time between healing passes, and minimum time between scans for chunks that are missing from a drive",
		Range: settingtype.Range{Min: "1s", Low: "1m", High: "7d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.HealInterval }),
	},
	{
		Key: "heal_bandwidth", Kind: "bytes per second or auto", zero: "auto",
		Help: "maximum data per second that each node reads and writes to rebuild, move and re-encode chunks, such as 200MiB; a number " +
			"without a unit is bytes; auto uses what the drives and links have spare; either way, the node backs off when clients slow " +
			"down",
		Range: settingtype.Range{Min: "64KiB", Low: "1MiB", High: "100GiB"},
		field: bandwidth(func(v *Values) *int { return &v.HealBandwidth }),
	},
	{
		Key: "out_grace", Kind: "duration",
		Help:  "how long a node can be unreachable before its drives are marked out and their data is rebuilt on other drives",
		Range: settingtype.Range{Min: "1s", Low: "1m", High: "7d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.OutGrace }),
	},
	{
		Key: "rebalance", Kind: "on or off", check: checkRebalance,
		Help:  "whether data moves automatically to drives that have fewer slots than the others, such as new drives",
		field: word("on", func(v *Values) *string { return &v.Rebalance }),
	},
	{
		Key: "scrub_period", Kind: "duration", zero: "auto",
		Help: "time in which the scrub reads and verifies all data on each drive once; default: auto, which is a day and a half per TB of" +
			" the drive's size, from 7 to 60 days",
		Range: settingtype.Range{Min: "1s", Low: "1d", High: "365d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.ScrubPeriod }),
	},
	{
		Key: "feed_bucket_limit", Kind: "size", CanDelete: true,
		Help: "maximum size of one bucket's change feed, which holds the changes that wait for notification or replication; above it, the" +
			" oldest notifications are dropped or writes are refused, and replication falls back to a scan",
		Range: settingtype.Range{Min: "64KiB", Low: "16MiB", High: "64GiB"},
		field: size(func(v *Values) *int { return &v.FeedBucketLimit }),
	},
	{
		Key: "feed_total_limit", Kind: "size", CanDelete: true,
		Help: "maximum size of all change feeds together; above it, the largest feeds are treated as if they had reached " +
			"feed_bucket_limit",
		Range: settingtype.Range{Min: "64KiB", Low: "16MiB", High: "64GiB"},
		field: size(func(v *Values) *int { return &v.FeedTotalLimit }),
	},
	{
		Key: "replication_scan_interval", Kind: "duration",
		Help:  "time between scans that compare a replicated bucket with its destination and repair the differences",
		Range: settingtype.Range{Min: "1s", Low: "10m", High: "365d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.ReplicationScanInterval }),
	},
	{
		Key: "backup_interval", Kind: "duration", CanDelete: true, check: checkBackupInterval,
		Help:  "time between automatic registry backups; they have the metadata, but no object data",
		Range: settingtype.Range{Min: "1s", Low: "10m", High: "30d", Max: longest},
		field: duration(func(v *Values) *time.Duration { return &v.BackupInterval }),
	},
	{
		Key: "backup_keep", Kind: "count", CanDelete: true, check: checkBackupKeep,
		Help:  "number of automatic registry backups to keep; they have no object data, and a node deletes only its own",
		Range: settingtype.Range{Min: "1", Low: "2", High: "1000"},
		field: count(func(v *Values) *int { return &v.BackupKeep }),
	},
}

// machineKeys are the settings that belong to the machine: paths, listeners, memory, secrets, logging, what a node needs
// while its registry is closed, what an admin token must not gain, and URLs, which differ on purpose.
var machineKeys = []string{
	"data_dir", "store_dirs", "drive_dirs", "drive_type", "ignore_shared_hardware", "chunks_in_data_dir", "name", "zone",
	"qingstor_listen", "client_listen", "s3_listen", "s3_url", "console_listen", "website_url", "console_url", "website_listen",
	"peer_listen", "gossip_listen", "admin_listen", "client_tls_cert", "client_tls_key", "peer_tls", "advertise", "seeds",
	"bootstrap_expect", "scheme", "access_key_id", "secret_access_key", "allow_short_secrets", "sealing_keys", "primary_sealing_key",
	"vault_address", "vault_namespace", "vault_ca_file", "vault_allow_http", "vault_token_file", "vault_approle_id",
	"vault_approle_secret_file", "vault_kubernetes_role", "vault_kubernetes_token_file", "vault_auth_mount", "cluster_secret",
	"admin_token", "admin_tokens_file", "admin_local_access", "fetch_hosts", "trusted_proxies", "buckets", "trust_clock",
	"registry_timeout", "election_timeout", "gossip_probe_timeout", "registry_snapshot_entries", "registry_cache", "backup_dir",
	"payload_memory", "drain_timeout", "access_log", "access_log_path", "log_level", "log_format", "provision",
}
