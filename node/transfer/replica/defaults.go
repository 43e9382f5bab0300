package replica

import (
	"cmp"
	"context"
	"errors"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// newDefaults returns the defaults of a consumer's bucket, if the replica takes them and has others.
// Replication does not depend on them, so after an error they are left to the next report.
func (s *Sender) newDefaults(ctx context.Context, c metadata.Consumer, status Status) (none metadata.SourceDefaults) {
	if !status.TakesDefaults || !c.Deleted.IsZero() {
		return none
	}
	encryption, settingErr := s.Registry.Setting(ctx, c.Bucket, metadata.SettingEncryption)
	b, err := s.Registry.Bucket(ctx, c.Bucket)
	d := metadata.SourceDefaults{Known: true, Retention: b.DefaultRetention, Encryption: len(encryption) > 0}
	if m := metadata.ReadEncryption(encryption); m.IsKMS() {
		d.KMSKey = cmp.Or(m.KeyID, sse.DefaultKey)
	}
	if err != nil || settingErr != nil || b.Feed != c.Feed || d == status.Defaults {
		return none
	}
	return d
}

func (f fields) defaults(d metadata.SourceDefaults) {
	f.flag("defaults", d.Known)
	f.number("default-mode", uint64(d.Retention.Mode))
	f.number("default-days", uint64(d.Retention.Days))
	f.number("default-years", uint64(d.Retention.Years))
	f.flag("default-encryption", d.Encryption)
	f.text("default-kms-key", d.KMSKey)
}

func (f *form) defaults() metadata.SourceDefaults {
	if !f.Has("defaults") {
		return metadata.SourceDefaults{}
	}
	r := metadata.DefaultRetention{
		Mode: metadata.LockMode(f.number("default-mode", uint64(metadata.Compliance))),
		Days: int(f.number("default-days", metadata.MaxRetentionDays)), Years: int(f.number("default-years", metadata.MaxRetentionYears)),
	}
	if f.err == nil && !r.Valid() {
		f.err = errors.New("a default retention needs a mode, and either days or years")
	}
	key := sse.Mode{Algorithm: sse.KMS, KeyID: f.Get("default-kms-key")}
	if f.err == nil {
		f.err = key.Validate()
	}
	return metadata.SourceDefaults{Known: true, Retention: r, Encryption: f.Has("default-encryption"), KMSKey: key.KeyID}
}
