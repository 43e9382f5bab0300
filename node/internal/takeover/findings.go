package takeover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const deletedEarly = "was deleted here before its copy ended"

// deletedFinding describes a bucket whose migration is gone although it was not complete. The registry deletes a
// migration with its bucket, so nothing says whether clients deleted every version or the migration dropped some.
func deletedFinding(bucket string) string {
	return fmt.Sprintf("bucket %q %s, or its migration was canceled. If you do not need its objects, run: partctl migrate free --discard-uncopied. "+
		"To copy them again, into a new or empty bucket, run: partctl migrate start --from %s --bucket %[1]s", bucket, deletedEarly, admin.TakeoverTarget)
}

// withDeleted returns the findings of the last verification, with those about deleted buckets replaced by current.
func withDeleted(verified, current []string) []string {
	others := slices.DeleteFunc(slices.Clone(verified), func(text string) bool {
		return strings.HasPrefix(text, "bucket ") && strings.Contains(text, deletedEarly)
	})
	all := slices.Concat(current, others)
	return all[:min(len(all), maxNamed)]
}

// lostFindings describes the migrations that are open although MinIO's files are deleted. They come from a backup
// that was made during the copy.
func lostFindings(rows map[string]metadata.Migration) (all []string) {
	const (
		cause  = "bucket %q was restored from a backup that was made during its copy, and MinIO's files have been deleted since. "
		remedy = " lost unless you restore a newer backup. If you have none, give them up with: partctl migrate cancel --bucket %[1]s"
	)
	for _, name := range sortedKeys(rows) {
		switch row := rows[name]; {
		case row.State == metadata.MigrationFinished:
		case row.State != metadata.MigrationCopying:
			all = append(all, fmt.Sprintf(cause+"All its versions are"+remedy, name))
		case row.Left.Versions > 0:
			all = append(all, fmt.Sprintf(cause+"The versions that were not copied yet (%d) are"+remedy, name, row.Left.Versions))
		default:
			all = append(all, fmt.Sprintf(cause+"Nothing was left to copy, but the final comparison is no longer possible. "+
				"Restore a newer backup, or run: partctl migrate finish --bucket %[1]s --skip-check", name))
		}
	}
	return all[:min(len(all), maxNamed)]
}
