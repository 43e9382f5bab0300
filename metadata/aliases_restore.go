package metadata

import "github.com/partstore/partstore/metadata/internal/catalog/maintenance"

// These types record backups, and restore parts from them. Package maintenance documents them.
//
//nolint:revive // documented where they are declared
type (
	Awaiting        = maintenance.Awaiting
	CompletedBackup = maintenance.CompletedBackup
	BackupSchedule  = maintenance.BackupSchedule
	RestoredPart    = maintenance.RestoredPart
)
