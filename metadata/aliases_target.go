package metadata

import (
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Types that describe targets. A target is a webhook, message broker or S3 bucket that nodes may contact, for
// example to deliver event notifications or to replicate objects. The types are documented in internal/catalog.
//
//nolint:revive // each is documented at its declaration
type (
	Comparison = transfer.Comparison
	OnFull     = access.OnFull
	Target     = access.Target
	TargetType = access.TargetType
)

// Constants of targets.
const (
	MaxTargetCA    = access.MaxTargetCA
	MaxTargetText  = access.MaxTargetText
	MaxTargetUsers = access.MaxTargetUsers
	OnFullBlock    = access.OnFullBlock
	OnFullDrop     = access.OnFullDrop
	TargetKafka    = access.TargetKafka
	TargetNATS     = access.TargetNATS
	TargetS3       = access.TargetS3
	TargetWebhook  = access.TargetWebhook
)

// Errors about targets.
var (
	ErrTargetExists   = txn.ErrTargetExists
	ErrTargetNotFound = txn.ErrTargetNotFound
)
