package bucketsettings

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// Changed names the settings that the source has changed since Read returned the digests, unless
// the destination has the same change.
func Changed(ctx context.Context, from source.Bucket, to Destination, digests []string) (names []string, err error) {
	for _, s := range settings {
		if s.setting == metadata.SettingWebsite && !slices.ContainsFunc(digests, func(d string) bool { return strings.HasPrefix(d, s.subresource+"=") }) {
			continue // Read left it out
		}
		name, document, err := from.Document(ctx, s.subresource)
		if err != nil {
			return nil, err
		}
		// Turning off the source's lifecycle rules is a step of every migration.
		turnedOff := s.setting == metadata.SettingLifecycle && !bytes.Contains(document, []byte(">Enabled<"))
		if turnedOff || slices.Contains(digests, namedDigest(s.subresource, document)) {
			continue
		}
		current, err := to.Current(s.setting)
		if err != nil {
			return nil, err
		}
		stored, _, err := to.convert(ctx, from, s.setting, document, current)
		if err != nil || document != nil && stored == nil || !same(s.setting, stored, current) {
			names = append(names, name)
		}
	}
	return names, nil
}

func namedDigest(subresource string, document []byte) string {
	return subresource + "=" + digest(document)
}

// same compares two stored forms. For the default encryption, b may be SSE-KMS where a is SSE-S3.
func same(setting metadata.Setting, a, b []byte) bool {
	if setting == metadata.SettingEncryption {
		wanted := metadata.ReadEncryption(a)
		return (len(a) == 0) == (len(b) == 0) && (!wanted.IsKMS() || metadata.ReadEncryption(b).Satisfies(wanted))
	}
	return digest(a) == digest(b)
}
