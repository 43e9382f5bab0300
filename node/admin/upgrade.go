package admin

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Upgrade describes the cluster version, and what prevents raising it. Nodes may run newer releases, but do not use
// their new formats until the version is raised.
type Upgrade struct {
	Version metadata.Version `json:"version"` // of the cluster
	Newest  metadata.Version `json:"newest"`  // that a member knows
	Waits   string           `json:"waits"`   // what keeps the cluster from Newest; "" if nothing does
	Members []UpgradeMember  `json:"members"` // of the registry, by name
}

// UpgradeMember holds the versions that a member reported. If it could not be queried, it has no Program and no
// supported version.
type UpgradeMember struct {
	NodeRef
	Program string           `json:"program"`
	Knows   metadata.Version `json:"knows"`
	Pledged metadata.Version `json:"pledged"` // minimum version: the node refuses releases that do not support it
	Holds   bool             `json:"holds"`   // an operator wants no later version
}

// Common is the newest version that all members know; 0 if one could not be asked.
func (u *Upgrade) Common() metadata.Version {
	least := metadata.Version(0)
	for i, m := range u.Members {
		if i == 0 || m.Knows < least {
			least = m.Knows
		}
	}
	return least
}

// Held reports whether an operator holds the version.
func (u *Upgrade) Held() bool { return len(u.which(func(m UpgradeMember) bool { return m.Holds })) > 0 }

// Bound returns the members whose minimum version is higher than the cluster version.
func (u *Upgrade) Bound() []string {
	return u.which(func(m UpgradeMember) bool { return m.Pledged > u.Version })
}

func (u *Upgrade) which(is func(UpgradeMember) bool) (names []string) {
	for _, m := range u.Members {
		if is(m) {
			names = append(names, m.Name)
		}
	}
	return names
}

// Assess computes the derived fields from the others.
func (u *Upgrade) Assess() {
	u.Newest, u.Waits = u.Version, ""
	for _, m := range u.Members {
		u.Newest = max(u.Newest, m.Knows)
	}
	if u.Newest == u.Version {
		return
	}
	var reasons []string
	tell := func(who []string, one, more string) {
		if len(who) == 1 {
			reasons = append(reasons, who[0]+" "+one)
		} else if len(who) > 1 {
			reasons = append(reasons, strings.Join(who, ", ")+" "+more)
		}
	}
	tell(u.which(func(m UpgradeMember) bool { return m.Knows > 0 && m.Knows < u.Newest }), "runs an older release", "run an older release")
	tell(u.which(func(m UpgradeMember) bool { return m.Knows == 0 }), "is offline", "are offline")
	if u.Held() {
		reasons = append(reasons, `held by an operator until "partctl upgrade --release"`)
	}
	u.Waits = strings.Join(reasons, "; ")
}

// The routes of the cluster version.
var (
	ShowUpgrade = shows[None, Upgrade]("GET /v1/upgrade")
	HoldUpgrade = changes[bool, None]("POST /v1/upgrade", metadata.EventSettings, "set upgrade", "hold").parameter("hold,required")
)

// Upgrade asks which version the cluster has.
func (c *Client) Upgrade(ctx context.Context) (Upgrade, error) {
	return ShowUpgrade.Call(ctx, c, None{})
}

// HoldUpgrade keeps the cluster at its current version, or releases that hold.
func (c *Client) HoldUpgrade(ctx context.Context, hold bool) error {
	return HoldUpgrade.do(ctx, c, hold)
}
