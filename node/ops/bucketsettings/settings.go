// Package bucketsettings converts the bucket settings of another S3 store for a migration.
//
// A converted policy opens nothing that was closed at the source, and converted lifecycle rules
// delete nothing earlier. What cannot be converted is left out with a warning, or is an error if the
// bucket would be less protected without it.
package bucketsettings

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// maxWarnings limits the warnings about one setting, because a migration's notes are small.
const maxWarnings = 4

// Destination is the bucket that receives the settings.
type Destination struct {
	Bucket     string
	Locked     bool // the source has object lock
	Now        time.Time
	Current    func(metadata.Setting) ([]byte, error) // nil if it is not set
	CanEncrypt func() error
	// MigratedSSE is object.Service.MigratedSSE. If it is nil, SSE-KMS becomes SSE-S3.
	MigratedSSE func(ctx context.Context, bucket string, source sse.Mode) (sse.Mode, error)
	Websites    bool // the cluster version has website configurations
}

// Plan is what a migration does with the settings.
type Plan struct {
	Documents map[metadata.Setting][]byte // stored forms that the bucket lacks
	Copied    []string                    // named as in source.Bucket.Uncopied
	Warnings  []string
	Digests   []string // of the source's settings, for Changed and LostAccess
}

var settings = []struct {
	subresource string
	setting     metadata.Setting
}{
	{"policy", metadata.SettingPolicy}, {"lifecycle", metadata.SettingLifecycle}, {"tagging", metadata.SettingTags},
	{"encryption", metadata.SettingEncryption}, {"cors", metadata.SettingCORS}, {"website", metadata.SettingWebsite},
}

// Read plans the copy of a bucket's settings. It never plans to replace one that the destination has.
func Read(ctx context.Context, from source.Bucket, to Destination) (Plan, error) {
	if err := checkPolicyFormat(ctx, from, to.Bucket); err != nil {
		return Plan{}, err
	}
	p, access := Plan{Documents: map[metadata.Setting][]byte{}}, accessKept
	for _, s := range settings {
		name, document, err := from.Document(ctx, s.subresource)
		if s.setting == metadata.SettingWebsite && (err != nil || !to.Websites) {
			continue // it protects nothing, and source.Bucket.Uncopied reports it
		}
		if err != nil {
			return Plan{}, err
		}
		current, err := to.Current(s.setting)
		if err != nil {
			return Plan{}, err
		}
		stored, warnings, err := to.convert(ctx, from, s.setting, document, current)
		if s.setting == metadata.SettingPolicy && losesAccess(warnings) {
			access = accessLost
		}
		if err == nil && len(current) > 0 && !same(s.setting, stored, current) {
			err = to.mayKeep(s.setting, stored, current)
			stored, warnings = nil, slices.Insert(warnings, 0, Warning{Text: "the bucket here keeps its own setting"})
		}
		if err != nil {
			return Plan{}, fmt.Errorf("%s: %w", name, err)
		}
		p.Digests = append(p.Digests, namedDigest(s.subresource, document))
		if stored != nil && len(current) == 0 {
			p.Documents[s.setting] = stored
		}
		if stored != nil {
			p.Copied = append(p.Copied, name)
		}
		if more := len(warnings) - maxWarnings; more > 0 {
			warnings = append(warnings[:maxWarnings], Warning{Text: fmt.Sprintf("%d more changes; compare the setting with the source's", more)})
		}
		for _, w := range warnings {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s: %.200s", name, w.Text))
		}
	}
	p.Digests = append(p.Digests, access)
	return p, nil
}

// mayKeep decides whether a migration can start although the bucket's setting is not the source's.
func (to Destination) mayKeep(setting metadata.Setting, stored, current []byte) error {
	if setting == metadata.SettingPolicy {
		if stored == nil && allowsAnyone(current) {
			return errors.New("the bucket here is public, but the source has no public policy that can be copied")
		}
		if same(setting, current, s3.DownloadPolicy(to.Bucket)) && allowsAllDownloads(stored, to.Bucket) {
			return nil
		}
	}
	if stored != nil {
		return errors.New("the bucket here already has a different setting")
	}
	return nil
}

// checkPolicyFormat refuses a policy that another Partstore does not evaluate by today's S3 rules.
// That of "partctl bucket create --download" means the same in every format.
func checkPolicyFormat(ctx context.Context, from source.Bucket, bucket string) error {
	format, err := from.PolicyHeader(ctx, s3.FormatHeader)
	if err != nil || format == "" {
		return err
	}
	if _, document, err := from.Document(ctx, "policy"); err != nil || bytes.Equal(document, s3.DownloadPolicy(bucket)[1:]) {
		return err
	}
	return fmt.Errorf("the bucket policy has the format %.20q, so a copy could grant more", format)
}

func (to Destination) convert(
	ctx context.Context, from source.Bucket, setting metadata.Setting, document, current []byte,
) (stored []byte, _ []Warning, err error) {
	if document == nil {
		return nil, nil, nil
	}
	var warnings []string
	switch setting {
	case metadata.SettingPolicy:
		minio, err := from.IsMinIO(ctx)
		if err != nil {
			return nil, nil, err
		}
		c := policyConverter{bucket: to.Bucket, minio: minio}
		if !minio {
			return c.convertUnlessBlocked(ctx, from, document)
		}
		return c.convert(document)
	case metadata.SettingEncryption:
		stored, warnings, err = to.convertEncryption(ctx, document, current)
		return stored, plainWarnings(warnings...), err
	case metadata.SettingLifecycle:
		stored, warnings, err = s3.MigratedLifecycle(document, current, to.Locked, to.Now)
	case metadata.SettingTags:
		stored, err = s3.MigratedTags(document)
	case metadata.SettingCORS:
		stored, err = s3.MigratedCORS(document)
	case metadata.SettingWebsite:
		stored, err = s3.MigratedWebsite(document)
	}
	if err != nil { // these four protect nothing
		return nil, plainWarnings(err.Error()), nil
	}
	return stored, plainWarnings(warnings...), nil
}

func (to Destination) convertEncryption(ctx context.Context, document, current []byte) (stored []byte, warnings []string, err error) {
	if bytes.Contains(document, []byte(">SSE-C<")) {
		warnings = []string{"SSE-C is not blocked here"}
	}
	if bytes.Contains(document, []byte("BlockedEncryptionTypes")) && !bytes.Contains(document, []byte("SSEAlgorithm")) {
		return nil, warnings, nil // the rule has no default encryption
	}
	there, here := sse.OfBucket(bytes.ReplaceAll(document, []byte("aws:kms:dsse"), []byte(sse.KMS))), sse.Mode{Algorithm: sse.S3}
	if there.IsKMS() && to.MigratedSSE != nil {
		if here, err = to.MigratedSSE(ctx, to.Bucket, there); err != nil {
			return nil, nil, err
		}
	}
	switch {
	case !here.IsKMS():
		if err = to.CanEncrypt(); there.IsKMS() {
			warnings = slices.Insert(warnings, 0, "SSE-KMS becomes SSE-S3")
		}
	case there.KeyID == "":
		here.KeyID = ""
	case here.KeyName() != there.KeyName():
		warnings = slices.Insert(warnings, 0, fmt.Sprintf("the KMS key %.60q does not exist here, so %.60q is used; check who may use that key", there.KeyName(), here.KeyName()))
		if own := metadata.ReadEncryption(current); own.IsKMS() {
			here = own
		}
	}
	stored, encodeErr := s3.MigratedSSE(here)
	return stored, warnings, errors.Join(err, encodeErr)
}
