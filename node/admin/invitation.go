package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
)

// InvitationService issues join tokens, for machines that do not have the cluster's secrets.
type InvitationService interface {
	// Invite creates a join token with the given lifetime. It returns ErrRefused if the nodes do not use TLS with each
	// other.
	Invite(ctx context.Context, lifetime time.Duration) (Invitation, error)
}

// Invitation is what a machine needs to join the cluster.
type Invitation struct {
	Address string    `json:"address"` // of the node that was asked
	Token   string    `json:"token"`
	Until   time.Time `json:"until"`

	// SealingKeysInSettings says that the node keeps its key-encryption keys outside its data
	// directory. A node that joins without that setting saves them inside its own.
	SealingKeysInSettings bool `json:"sealing_keys_in_settings,omitempty"`

	Settings *SharedSettings `json:"settings,omitempty"`
}

var invite = changes[time.Duration, Invitation]("POST /v1/invitations", metadata.EventMember, "invite nodes", "lifetime").parameter("lifetime")

// Invite creates a join token with the given lifetime.
func (c *Client) Invite(ctx context.Context, lifetime time.Duration) (Invitation, error) {
	return invite.Call(ctx, c, lifetime)
}

// invite needs an admin token even where local programs are admitted without one, because a join token gives full
// access.
func (h *handler) invite(ctx context.Context, lifetime time.Duration) (Invitation, error) {
	if ActorOf(ctx).Token == "" {
		return Invitation{}, fmt.Errorf("%w: inviting a node needs the admin token; run partctl as root or as the user that runs partd", ErrUnauthorized)
	}
	if lifetime < time.Minute || lifetime > maxInvitation {
		return Invitation{}, fmt.Errorf("%w: the lifetime of a join token must be between 1 minute and %d days", ErrInvalid, maxInvitation/24/time.Hour)
	}
	return h.cfg.Service.Invite(ctx, lifetime)
}

// maxInvitation limits the lifetime of a join token, which cannot be revoked.
const maxInvitation = 30 * 24 * time.Hour
