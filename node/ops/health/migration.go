package health

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func openMigrationFailing(m admin.OpenMigration) bool {
	return m.Failed > 0 || m.State == admin.MigrationRetrying || m.State == admin.MigrationStopped || m.State == admin.MigrationDiffers
}

// waitsForSpace reports whether the state of the takeover already explains a migration.
func waitsForSpace(s *admin.Status, m admin.OpenMigration) bool {
	return s.Takeover.State == admin.TakeoverPaused && m.WaitsForSpace && m.Failed == 0
}

// maxNamedMigrations keeps a finding readable while hundreds of buckets are migrated.
const maxNamedMigrations = 5

// migrating describes the migrations that are failing, or the others.
func migrating(s *admin.Status, failing bool) string {
	var all []string
	for _, m := range s.Migrations {
		if openMigrationFailing(m) != failing || waitsForSpace(s, m) {
			continue
		}
		text := fmt.Sprintf("the migration of bucket %q is in state %s, with %s left", m.Bucket, m.State, words.Count(int(m.Left), "version"))
		if m.Failed > 0 {
			text += fmt.Sprintf(" (%d failed)", m.Failed)
		}
		if !m.Indexed {
			text += ", and the bucket is closed to clients"
		}
		all = append(all, text)
	}
	if more := len(all) - maxNamedMigrations; more > 0 {
		all = append(all[:maxNamedMigrations], words.More(more))
	}
	if s.Takeover.State != "" && s.Takeover.NeedsAttention == failing && !awaitsFree(s.Takeover) {
		text := cmp.Or(s.Takeover.Advice, admin.DescribeTakeover(s.Takeover.State))
		if s.Takeover.State == admin.TakeoverCopied { // and yet it needs attention
			text = "the MinIO volume is copied, but some access was lost or a step has failed"
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

// migrationStatusCommands show the details of the failing migrations.
func migrationStatusCommands(s *admin.Status) (all [][]string) {
	if s.Takeover.NeedsAttention {
		all = append(all, []string{"partctl", "migrate", "volume"})
	}
	for _, m := range s.Migrations {
		if openMigrationFailing(m) && !waitsForSpace(s, m) && len(all) < maxNamedMigrations {
			all = append(all, []string{"partctl", "migrate", "status", "--bucket", m.Bucket})
		}
	}
	return all
}

func pausedMigrations(s *admin.Status) string {
	var buckets []string
	for _, m := range s.Migrations {
		if m.State == admin.MigrationPaused && !waitsForSpace(s, m) {
			buckets = append(buckets, fmt.Sprintf("bucket %q", m.Bucket))
		}
	}
	return when(len(buckets) > 0, "the migration is paused: "+words.First(buckets, maxNamedMigrations, ", "))
}

func resumeMigrations(s *admin.Status) (all [][]string) {
	for _, m := range s.Migrations {
		if m.State == admin.MigrationPaused && len(all) < maxNamedMigrations {
			all = append(all, []string{"partctl", "migrate", "start", "--bucket", m.Bucket})
		}
	}
	return all
}
