package takeover

import (
	"context"
	"fmt"
	"hash/fnv"
	"net/url"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// labels are what can change in an existing version.
type labels struct {
	tags      metadata.Tags
	retention metadata.Retention
	held      bool
}

func labelsOf(v miniovolume.Version) labels {
	l := labels{tags: metadata.Tags{}, held: strings.EqualFold(v.LegalHold, "ON")}
	tags, _ := url.ParseQuery(v.Tags) // the migration reports malformed tags
	for name := range tags {
		l.tags[name] = tags.Get(name)
	}
	for _, mode := range []metadata.LockMode{metadata.Governance, metadata.Compliance} {
		if strings.EqualFold(v.RetentionMode, mode.String()) {
			l.retention = metadata.Retention{Mode: mode, Until: v.RetainUntil.UTC().Truncate(time.Millisecond)}
		}
	}
	return l
}

// digest is 0 for a version without labels, which saves space in the inventory.
func (l labels) digest() uint64 {
	if len(l.tags) == 0 && l.retention.Mode == 0 && !l.held {
		return 0
	}
	sum := fnv.New64a()
	fmt.Fprintf(sum, "%q %d %d %t", map[string]string(l.tags), l.retention.Mode, l.retention.Until.Unix(), l.held)
	return sum.Sum64()
}

// withLockOf adds the hold of other, and its retention if that is longer, so that no choice unlocks a version.
func (l labels) withLockOf(other labels) labels {
	l.held = l.held || other.held
	if other.retention.Until.After(l.retention.Until) {
		l.retention = other.retention
	}
	return l
}

// mergeLabels takes over the tags and the lock of an original if only MinIO has changed them.
func (s *survey) mergeLabels(ctx context.Context, c *comparison) error {
	there := labelsOf(c.there)
	if c.Conflict == orderConflict || c.Conflict == noConflict && there.digest() == c.Labels {
		return nil
	}
	here := labels{c.here.Tags, c.here.Lock.Retention, c.here.Lock.Hold == metadata.HoldOn}
	switch keep := s.chosenSide(c, labelConflict); {
	case c.here.Stub == metadata.StubListed: // it gets its labels with its data
	case keep == admin.KeepPartstore, there.digest() == here.digest(), there.digest() == c.Labels:
	case keep == admin.KeepMinIO, here.digest() == c.Labels:
		wanted := there
		if here.digest() != c.Labels {
			wanted = there.withLockOf(here)
		}
		if err := s.registry.ChangeVersion(ctx, labelChange(*c.here, here, wanted)); err != nil {
			c.setConflict(labelConflict)
			return c.noteRefusal(ctx, err)
		}
	default:
		c.setConflict(labelConflict)
		return nil
	}
	c.Labels = there.digest()
	c.setConflict(noConflict)
	return nil
}

func labelChange(o metadata.Object, from, to labels) metadata.VersionChange {
	change := metadata.VersionChange{Seen: o, ByID: true, Tags: &to.tags, Bypass: true}
	if from.retention.Mode != to.retention.Mode || !from.retention.Until.Equal(to.retention.Until) {
		change.Retention = &to.retention
	}
	switch {
	case to.held && !from.held:
		change.Hold = metadata.HoldOn
	case from.held && !to.held:
		change.Hold = metadata.HoldOff
	}
	return change
}
