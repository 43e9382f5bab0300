package manage

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// describeSourceDefaults compares the defaults of a replica with those that its source has reported.
func (o *Operator) describeSourceDefaults(ctx context.Context, replica metadata.Bucket, d metadata.SourceDefaults) (*admin.SourceDefaults, error) {
	days := func(r metadata.DefaultRetention) int { return r.Days + 365*r.Years }
	encryption, err := o.Registry.Setting(ctx, replica.Name, metadata.SettingEncryption)
	here, there := replica.DefaultRetention, d.Retention
	return &admin.SourceDefaults{
		Retention:       admin.Retention{Mode: nameOf(retentionModes, there.Mode), Days: there.Days, Years: there.Years},
		Encryption:      d.Encryption,
		KMSKey:          d.KMSKey,
		LacksRetention:  here.Mode < there.Mode || days(here) < days(there),
		LacksEncryption: d.Encryption && len(encryption) == 0 || d.KMSKey != "" && !metadata.ReadEncryption(encryption).IsKMS(),
	}, err
}
