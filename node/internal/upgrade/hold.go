package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Upgrade implements admin.Service.
func (ra *Raiser) Upgrade(ctx context.Context) (admin.Upgrade, error) {
	return ra.survey(ctx), nil
}

// HoldUpgrade implements admin.Service. The veto is in the directory of every member
// that knows of it, and one is enough. The log, which an old program may lead, has no
// part in it.
func (ra *Raiser) HoldUpgrade(ctx context.Context, hold bool) error {
	u := ra.survey(ctx)
	if !hold {
		_, err := ra.setHold(ctx, u.Members, false)
		return err
	}
	if err := canDowngrade(u); err != nil {
		return err
	}
	free := slices.DeleteFunc(slices.Clone(u.Members), func(m admin.UpgradeMember) bool { return m.Holds })
	held, err := ra.setHold(ctx, free, true)
	if late := canDowngrade(ra.survey(ctx)); late != nil { // the leader was faster
		_, err = ra.setHold(ctx, held, false)
		return errors.Join(late, err)
	}
	if len(held) > 0 || u.Held() {
		return nil
	}
	return err
}

// canDowngrade returns nil if every member may still run the program before.
func canDowngrade(u admin.Upgrade) error {
	if bound := u.Bound(); len(bound) > 0 {
		return fmt.Errorf("%w: the cluster version is already being raised, and these nodes can no longer be downgraded: %s", admin.ErrRefused, strings.Join(bound, ", "))
	}
	return nil
}

// setHold tells members to hold the version, or to let go, and returns those that do.
func (ra *Raiser) setHold(ctx context.Context, members []admin.UpgradeMember, hold bool) (done []admin.UpgradeMember, err error) {
	for _, m := range members {
		if m.Knows == metadata.Version1 {
			continue // it can hold nothing
		}
		if told := ra.cfg.Member.SetUpgradeHold(ctx, m.ID, hold); told != nil {
			err = errors.Join(err, fmt.Errorf("%w: %s: %w", admin.ErrUnavailable, m.Name, told))
			continue
		}
		done = append(done, m)
	}
	return done, err
}
