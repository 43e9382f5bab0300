package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// Upgrade reports the cluster version and the versions that each member supports.
func (ra *Raiser) Upgrade(ctx context.Context) (admin.Upgrade, error) {
	return ra.survey(ctx), nil
}

// partialRelease warns that a release that has failed may still let the version rise.
const partialRelease = `the other nodes have ended their hold, so the version may rise once all nodes are online; ` +
	`repeat this command then, or run "partctl upgrade --hold" now to keep the version`

// HoldUpgrade sets or clears the upgrade hold, which stops the leader from raising
// the cluster version, so that nodes can still be downgraded.
//
// Each member stores the hold in its own data directory, and a hold on a single member is enough to block the
// raise. The hold is not a command in the Raft log, because the leader may run an older release that does not know
// such a command.
func (ra *Raiser) HoldUpgrade(ctx context.Context, hold bool) error {
	u := ra.survey(ctx)
	if !hold {
		released, err := ra.setHold(ctx, u.Members, false)
		if err != nil && len(released) > 0 {
			return fmt.Errorf("%w; %s", err, partialRelease)
		}
		return err
	}
	if err := canDowngrade(u); err != nil {
		return err
	}
	notHolding := slices.DeleteFunc(slices.Clone(u.Members), func(m admin.UpgradeMember) bool { return m.Holds })
	held, err := ra.setHold(ctx, notHolding, true)
	if tooLate := canDowngrade(ra.survey(ctx)); tooLate != nil { // check again, because the leader may have begun to raise the version just before the hold was set
		_, err = ra.setHold(ctx, held, false)
		return errors.Join(tooLate, err)
	}
	if len(held) > 0 || u.Held() {
		return nil
	}
	return err
}

// canDowngrade returns nil if every member can still run the previous release. The first step of a raise is that
// each member records the new version as its minimum version. A member that has done so can no longer be
// downgraded, even if the cluster version has not risen yet.
func canDowngrade(u admin.Upgrade) error {
	if bound := u.Bound(); len(bound) > 0 {
		return fmt.Errorf("%w: too late: the cluster version is already being raised, and these nodes can no longer be downgraded: %s",
			admin.ErrRefused, strings.Join(bound, ", "))
	}
	return nil
}

// setHold sets or clears the hold on each of the given members. It returns the members on which it succeeded, and
// the errors of the others.
func (ra *Raiser) setHold(ctx context.Context, members []admin.UpgradeMember, hold bool) (done []admin.UpgradeMember, err error) {
	for _, m := range members {
		if setErr := ra.cfg.Member.SetUpgradeHold(ctx, m.ID, hold); setErr != nil {
			err = errors.Join(err, fmt.Errorf("%w: %s: %w%s", admin.ErrUnavailable, m.Name, setErr, ra.adviseRemoval(m)))
			continue
		}
		done = append(done, m)
	}
	return done, err
}
