package metadata

import "github.com/partstore/partstore/metadata/internal/catalog/maintenance"

// These types record backups, and restore parts from them. Package maintenance documents them.
//
//nolint:revive // documented where they are declared
type (
	Awaiting        = maintenance.Awaiting
	CompletedBackup = maintenance.CompletedBackup
	BackupSchedule  = maintenance.BackupSchedule
	BackupRun       = maintenance.BackupRun
	BackupRuns      = maintenance.BackupRuns
	RunStage        = maintenance.RunStage
	RestoredPart    = maintenance.RestoredPart
)

// The values of RunStage.
const (
	RunsPlanned = maintenance.RunsPlanned
	RunAlive    = maintenance.RunAlive
	RunEnded    = maintenance.RunEnded
)
