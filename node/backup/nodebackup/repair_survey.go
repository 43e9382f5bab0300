package nodebackup

import (
	"cmp"
	"context"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// MissingReason says why a repair did not bring back a part.
type MissingReason string

// The values of MissingReason.
const (
	NotInBackup     MissingReason = "not_in_backup"
	DamagedInBackup MissingReason = "damaged_in_backup"
	NotStored       MissingReason = "not_stored" // the directory has it, but parts kept becoming unreadable
)

// MissingObject is an object version or an open upload with a part that still needs data.
type MissingObject struct {
	admin.LostObject
	Reason MissingReason `json:"reason"` // for one such part
}

// repairNeeds sums up the parts that need data. Each is either storable or missing.
type repairNeeds struct {
	parts, bytes                int64
	storableBytes, remnantBytes int64
	missingParts                int64
	missing                     map[layout.UploadID]MissingReason
}

// eachNeeded asks the cluster which parts need data. It passes each to visit, with the reason why the directory cannot
// supply it, or "".
func (r *repairRun) eachNeeded(ctx context.Context, visit func(admin.NeededPart, MissingReason)) error {
	for after := ""; ; {
		page, err := callCluster(ctx, r, admin.ListNeededParts, admin.NeededPartQuery{After: after})
		if err != nil {
			return err
		}
		if err := r.source.checkLineage(page.Lineage); err != nil {
			return err
		}
		r.cluster = page.Lineage[len(page.Lineage)-1]
		for _, p := range page.Parts {
			_, reason, err := r.source.find(ctx, p.Ref)
			if err != nil {
				return err
			}
			visit(p, reason)
		}
		if after = page.Next; after == "" {
			return nil
		}
	}
}

// survey compares what the cluster needs with what the directory has. Unless willStore is set, every part is missing.
func (r *repairRun) survey(ctx context.Context, willStore bool) (repairNeeds, error) {
	n := repairNeeds{missing: map[layout.UploadID]MissingReason{}}
	err := r.eachNeeded(ctx, func(p admin.NeededPart, reason MissingReason) {
		n.parts++
		n.bytes += p.Size
		if reason == "" && willStore {
			n.storableBytes += p.Size
			n.remnantBytes += p.RemnantBytes
			return
		}
		n.missingParts++
		n.missing[p.Upload] = cmp.Or(reason, n.missing[p.Upload], NotStored)
	})
	return n, err
}

// nameMissing returns all objects that consist of the given uploads, by bucket and key.
func (r *repairRun) nameMissing(ctx context.Context, missing map[layout.UploadID]MissingReason) ([]MissingObject, error) {
	byReason := map[MissingReason][]layout.UploadID{}
	for upload, reason := range missing {
		byReason[reason] = append(byReason[reason], upload)
	}
	objects := []MissingObject{}
	for reason, uploads := range byReason {
		for some := range slices.Chunk(uploads, admin.MaxRepairParts) {
			owners, err := r.ownersOf(ctx, some)
			if err != nil {
				return nil, err
			}
			for _, o := range owners {
				objects = append(objects, MissingObject{o, reason})
			}
		}
	}
	slices.SortFunc(objects, func(a, b MissingObject) int {
		byName := cmp.Or(cmp.Compare(a.Bucket, b.Bucket), cmp.Compare(a.Key, b.Key))
		return cmp.Or(byName, cmp.Compare(a.VersionID, b.VersionID), cmp.Compare(a.UploadID, b.UploadID))
	})
	return objects, nil
}

func (r *repairRun) ownersOf(ctx context.Context, uploads []layout.UploadID) (owners []admin.LostObject, _ error) {
	for q := (admin.PartOwnerQuery{Uploads: uploads}); ; {
		page, err := callCluster(ctx, r, admin.ListPartOwners, q)
		owners = append(owners, page.Objects...)
		if q.After = page.Next; err != nil || q.After == "" {
			return owners, err
		}
	}
}
