package clustersettings

import (
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Values holds a value for each cluster setting. Each field means the same as the field of node.Config with its name.
type Values struct {
	BaseDomains             []string
	CustomDomains           []string
	WebsiteDomains          []string
	S3Region                string
	QingStorZone            string
	CORSOrigins             []string
	DefaultEncryption       bool
	MinIOAdminAPI           bool
	S3SignatureV2           string // "on" or "off"
	S3ACLHeaders            string
	S3MaxPutSize            int
	MaxBuckets              int
	MaxOpenUploads          int
	SmallPartLimit          int
	StallTimeout            time.Duration
	QueueTimeout            time.Duration
	MaxUploadAge            time.Duration // 0 means never
	MaxUploadIdle           time.Duration // 0 means never
	GCGrace                 time.Duration
	GCInterval              time.Duration
	OrphanInterval          time.Duration
	HealInterval            time.Duration
	HealBandwidth           int // 0 means auto
	OutGrace                time.Duration
	Rebalance               string        // "on" or "off"
	ScrubPeriod             time.Duration // 0 means auto
	FeedBucketLimit         int
	FeedTotalLimit          int
	ReplicationScanInterval time.Duration
	BackupInterval          time.Duration
	BackupKeep              int
}

// Defaults returns the values that apply where nothing is set.
func Defaults() Values {
	return Values{
		S3Region:                "us-east-1",
		QingStorZone:            "pek3a",
		S3SignatureV2:           "on",
		S3ACLHeaders:            "refuse",
		S3MaxPutSize:            5 << 30,
		MaxBuckets:              10_000,
		MaxOpenUploads:          100_000,
		SmallPartLimit:          layout.DefaultCopyLimit,
		StallTimeout:            time.Minute,
		QueueTimeout:            50 * time.Second,
		GCGrace:                 10 * time.Minute,
		GCInterval:              10 * time.Second,
		OrphanInterval:          time.Hour,
		HealInterval:            10 * time.Minute,
		OutGrace:                10 * time.Minute,
		Rebalance:               "on",
		FeedBucketLimit:         256 << 20,
		FeedTotalLimit:          1 << 30,
		ReplicationScanInterval: 24 * time.Hour,
		BackupInterval:          24 * time.Hour,
		BackupKeep:              14,
	}
}

// Validate returns an error for each value with which a node cannot run.
func (v *Values) Validate() error {
	var errs []error
	for _, s := range table {
		errs = append(errs, s.validate(v))
	}
	return errors.Join(errs...)
}
