package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

// worthFreeing is the share of the stored data from which health advises on one kind of it.
const worthFreeing = 0.1

// daysPlaceholder stands for how long old versions are kept, which only the operator can decide.
const daysPlaceholder = "DAYS"

// spaceUse is one kind of data on the drives.
type spaceUse struct {
	name   string
	bytes  int64         // as "partctl space" shows it
	share  float64       // of SpaceUsage.DriveBytes, with its parity
	remedy *admin.Remedy // nil if the usual advice covers it
}

// spaceUsesOf returns the kinds of data, largest first. It returns nil if nothing is known to be stored.
func spaceUsesOf(s *admin.Status) []spaceUse {
	u := s.Usage
	if u == nil || u.DriveBytes <= 0 {
		return nil
	}
	freeing := float64(u.FreeingBytes) / float64(u.DriveBytes)
	share := func(bytes int64) float64 {
		return (1 - freeing) * float64(bytes) / float64(max(u.Total()-u.SharedBytes+u.WritingBytes, 1))
	}
	// It is not known which versions share data. Assume that old ones do, so that none is deleted in vain.
	sharedOld := min(u.SharedBytes, u.NoncurrentBytes)
	uses := []spaceUse{
		{"current objects", u.Bytes, share(u.Bytes - (u.SharedBytes - sharedOld)), nil},
		{"incomplete uploads", u.UploadBytes, share(u.UploadBytes), abortIdleUploads(u.UploadBytes)},
		{"old versions", u.NoncurrentBytes, share(u.NoncurrentBytes - sharedOld), expireOldVersions(u.MostNoncurrent)},
		{"writes in progress", u.WritingBytes, share(u.WritingBytes), nil},
		{"data being freed", u.FreeingBytes, freeing, nil},
	}
	slices.SortStableFunc(uses, func(a, b spaceUse) int { return cmp.Compare(b.share, a.share) })
	return uses
}

func abortIdleUploads(bytes int64) *admin.Remedy {
	return &admin.Remedy{
		Text: fmt.Sprintf("incomplete uploads hold %s. Abort those that have received nothing for an hour; "+
			"the command first shows how much it would delete", units.FormatBytes(bytes)),
		Commands: commands("partctl", "upload", "abort", "--idle-for", "1h"),
	}
}

func expireOldVersions(most admin.BucketBytes) *admin.Remedy {
	return &admin.Remedy{
		Text: fmt.Sprintf("old versions hold %s in bucket %q. This rule permanently deletes those older than DAYS that are not locked. "+
			"It starts after a day; to free space sooner, delete versions in the console", units.FormatBytes(most.Bytes), most.Bucket),
		Commands: commands("partctl", "lifecycle", "set", most.Bucket, "--noncurrent-days", daysPlaceholder),
	}
}

// largestUse names what takes the most space, or returns "" if that is not known.
func largestUse(s *admin.Status) string {
	var text string
	if uses := spaceUsesOf(s); len(uses) > 0 {
		text = fmt.Sprintf("largest share of the data: %s (%s)", uses[0].name, units.FormatBytes(uses[0].bytes))
	}
	if other, known := s.OtherBytes(); known && other > s.Usage.DriveBytes {
		return joinClauses(fmt.Sprintf("the reserve and other files take %s, more than all data", units.FormatBytes(other)), text)
	}
	return text
}

// freeHiddenData advises on the data that object listings do not show, largest first.
func freeHiddenData(s *admin.Status) (steps []admin.Remedy) {
	for _, use := range spaceUsesOf(s) {
		if use.remedy != nil && use.share >= worthFreeing {
			steps = append(steps, *use.remedy)
		}
	}
	return steps
}

// freeDeletedData advises on the data that waits to be freed, if there is any.
func freeDeletedData(s *admin.Status) []admin.Remedy {
	switch {
	case s.Freeing.Bytes == 0:
		return nil
	case s.Freeing.Hold != "":
		return []admin.Remedy{{Text: s.Freeing.String()}}
	}
	offline := when(s.Nodes.Down > 0, ". It is not freed early while a node is offline; start that node, or decommission it")
	return []admin.Remedy{{
		Text:     "wait: " + s.Freeing.String() + offline + ". You can free it now, which fails any running download of a deleted object",
		Commands: commands("partctl", "gc", "run", "--override", "skip-grace"),
	}}
}

// freeSpace returns the ways to get space without deleting a current object. Deleted data comes first if it is enough,
// because nothing more is lost then, or if a hold would make the other steps useless.
func freeSpace(s *admin.Status) []admin.Remedy {
	if s.Freeing.Enough || s.Freeing.Hold != "" {
		return append(freeDeletedData(s), freeHiddenData(s)...)
	}
	return append(freeHiddenData(s), freeDeletedData(s)...)
}

// explainFilling adds what takes the space to r, the finding of nearly full drives, and to c, which stands for it.
func explainFilling(s *admin.Status, c *admin.Cause, r *admin.Reason) {
	c.Detail = largestUse(s)
	steps := freeHiddenData(s)
	if u := s.Usage; u != nil && float64(u.FreeingBytes) >= worthFreeing*float64(u.DriveBytes) {
		steps = freeSpace(s)
	}
	if len(steps) > 0 {
		c.Steps = append(steps, admin.Remedy{Text: "or " + r.Do, Commands: r.Commands})
		c.Findings = []string{r.Code}
		takeSteps(s, r, nil)
	}
}

func joinClauses(first, second string) string {
	return first + when(first != "" && second != "", "; ") + second
}
