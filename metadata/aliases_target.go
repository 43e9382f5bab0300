package metadata

import "github.com/partstore/partstore/metadata/internal/catalog"

// Types of targets.
//
//nolint:revive // each is documented at its declaration
type (
	Comparison = catalog.Comparison
	OnFull     = catalog.OnFull
	Target     = catalog.Target
	TargetType = catalog.TargetType
)

// Constants of targets.
const (
	MaxTargetCA    = catalog.MaxTargetCA
	MaxTargetText  = catalog.MaxTargetText
	MaxTargetUsers = catalog.MaxTargetUsers
	OnFullBlock    = catalog.OnFullBlock
	OnFullDrop     = catalog.OnFullDrop
	TargetKafka    = catalog.TargetKafka
	TargetNATS     = catalog.TargetNATS
	TargetS3       = catalog.TargetS3
	TargetWebhook  = catalog.TargetWebhook
)

// Errors about targets.
var (
	ErrTargetExists   = catalog.ErrTargetExists
	ErrTargetNotFound = catalog.ErrTargetNotFound
)
