package plan

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/node/admin"
)

// Facts describes a cluster for package safety, and can search its drives. See DESIGN.md.
type Facts struct {
	Groups  []layout.Group
	Nodes   []admin.Node
	Members safety.Members
	Leader  layout.NodeID
	Tallies []layout.Tally
	Uploads *layout.View // which drives accept writes
	// Unresponsive are drives that Nodes lists as online, but that have just failed a test.
	Unresponsive []layout.DriveID
	// ForgetsOrigins is true before cluster version 9.
	ForgetsOrigins bool

	Parts  PartLister
	Locate Locator
	Lost   LostLister // may be nil
}

// searchTimeout limits how long a verdict looks for a part that would be unreadable.
const searchTimeout = 5 * time.Second

// Judge returns the verdict on a change. It searches the drives if the verdict needs that. If the time runs out first, the
// verdict is Unchecked.
func (f Facts) Judge(ctx context.Context, change safety.Change) (safety.Verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	c := safety.Cluster{
		Drives: admin.DriveFacts(f.Nodes, f.Unresponsive), Groups: f.Groups, Tallies: f.Tallies,
		ForgetsOrigins: f.ForgetsOrigins, Uploads: f.Uploads, Members: f.Members, Leader: f.Leader,
	}
	for {
		v := safety.Judge(c, change)
		if v.Answer != safety.SearchFirst {
			return v, nil
		}
		search := partSearch{
			Cluster: c, Parts: f.Parts, Locate: f.Locate, loss: v.Search,
			now: c.Proven(safety.Loss{Permanent: v.Search.Permanent}), left: c.Proven(v.Search), mayBeWorse: c.MayHarm(v.Search),
		}
		if !v.Search.Permanent {
			search.lostUploads = f.lostUploads(ctx)
		}
		if err := search.run(ctx); err != nil {
			return v, err
		}
		c.Searched = append(c.Searched, safety.Result{Loss: v.Search, Outlook: search.outlook()})
	}
}

// LostLister returns the uploads of the parts that a node has recorded as lost.
type LostLister func(context.Context, layout.NodeID) ([]layout.UploadID, error)

func (f Facts) lostUploads(ctx context.Context) map[layout.UploadID]bool {
	uploads := map[layout.UploadID]bool{}
	for _, n := range f.Nodes {
		if f.Lost == nil || n.Heal == nil || n.Heal.LostParts == 0 {
			continue
		}
		lost, _ := f.Lost(ctx, n.ID) // without the list, its parts count as needed
		for _, id := range lost {
			uploads[id] = true
		}
	}
	return uploads
}

// Without says what would remain after a loss.
func (f Facts) Without(ctx context.Context, loss safety.Loss) (safety.Outlook, error) {
	v, err := f.Judge(ctx, safety.Read(loss))
	return v.Outlook, err
}
