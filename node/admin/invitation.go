package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
)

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

// Invite creates a join token that is valid for the given time.
var Invite = changes[time.Duration, Invitation]("POST /v1/invitations", metadata.EventMember, "invite nodes", "lifetime").parameter("lifetime")

// Invite creates a join token with the given lifetime.
func (c *Client) Invite(ctx context.Context, lifetime time.Duration) (Invitation, error) {
	return Invite.Call(ctx, c, lifetime)
}

// MaxInvitation limits the lifetime of a join token, which cannot be revoked.
const MaxInvitation = 30 * 24 * time.Hour
