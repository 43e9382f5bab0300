package operator

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// ChangeMembers applies a change to the registry's Raft membership, and records the
// change in the cluster's event list. If the change removes or replaces this node, the node's readiness check
// fails from then on (see Operator.Leaving).
func (o *Operator) ChangeMembers(ctx context.Context, c metadata.MembersChange) error {
	if err := o.open.Registry.ChangeMembers(ctx, c); err != nil {
		if errors.Is(err, metadata.ErrUnavailable) {
			reason := fmt.Sprintf("%s, outcome unknown (%s)", o.memberReason(c), admin.ActorOf(ctx))
			o.cfg.Events.Record(metadata.EventMember, layout.DriveID{}, reason)
		}
		return err
	}
	if c.Node == o.cfg.Self && (c.Verb == metadata.MembersRemove || c.Verb == metadata.MembersReplace) {
		o.leaving.Store(true)
	}
	o.cfg.Events.RecordChange(ctx, metadata.EventMember, fmt.Sprintf("%s (%s)", o.memberReason(c), admin.ActorOf(ctx)))
	return nil
}

// memberReason describes a membership change for the event log.
func (o *Operator) memberReason(c metadata.MembersChange) string {
	verb := c.Verb.String()
	if c.Verb == metadata.MembersReset {
		// partctl's name for MembersReset, which clears the Raft role that an operator had requested for the node
		verb = "reset"
	}
	reason := verb + " " + o.open.View.Ref(c.Node).Name
	if !c.By.IsZero() {
		reason += " by " + o.open.View.Ref(c.By).Name
	}
	if c.Force {
		reason += ", forced"
	}
	return reason
}
