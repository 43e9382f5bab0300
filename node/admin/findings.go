package admin

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Severity says how soon somebody should look at a finding.
type Severity string

// The values of Severity.
const (
	SeverityCritical Severity = "critical" // now, at any hour
	SeverityWarning  Severity = "warning"  // today
	SeverityInfo     Severity = "info"     // good to know
)

// Reason is one health finding. A finding that is only a warning leaves the health at HealthOK.
type Reason struct {
	Code     string   `json:"code"` // one of the Reason constants
	Message  string   `json:"message"`
	Severity Severity `json:"severity,omitempty"` // earlier releases omit this and the following fields
	Risk     string   `json:"risk,omitempty"`     // what is lost or refused if nothing is done
	Do       string   `json:"do,omitempty"`
	// Commands diagnose or fix the problem. Each is a list of arguments.
	Commands [][]string `json:"commands,omitempty"`
	// LastResort has the destructive commands. It is absent while a node or drive has only recently gone offline.
	LastResort *LastResort `json:"last_resort,omitempty"`
	// Ends is set for a pause, a hold or a maintenance. It has the commands that end it.
	Ends [][]string `json:"ends,omitempty"`
	// Withheld says that there is more advice for a permanent loss.
	Withheld bool `json:"-"`

	Nodes []NodeRef  `json:"nodes,omitempty"` // the affected nodes
	Since *time.Time `json:"since,omitempty"` // absent if it began under 30 seconds ago, or before the oldest event
}

// Codes of Reason.
const (
	ReasonNoLeader      = "no_leader"
	ReasonRemoved       = "node_removed"
	ReasonNoGroups      = "no_groups"
	ReasonNodeDown      = "node_down"
	ReasonStoreDown     = "store_down"
	ReasonStoreFenced   = "store_fenced"
	ReasonGroupDegraded = "group_degraded"
	ReasonWithoutMargin = "group_without_margin"
	ReasonUnreadable    = "group_unreadable"
	ReasonSplit         = "registry_split"
	ReasonDiffers       = "registry_differs"
	ReasonDamaged       = "registry_damaged"
	ReasonDisk          = "registry_disk"
	ReasonOutdated      = "node_outdated"
	ReasonRoom          = "registry_room"
	ReasonMoving        = "slots_moving"
	ReasonWaiting       = "slots_waiting"
	ReasonVote          = "registry_vote"
	ReasonDrivesFull    = "drives_full"
	ReasonDrivesFilling = "drives_filling"
	ReasonClock         = "clock_wrong"
	ReasonSlow          = "node_slow"
	ReasonNoRedundancy  = "no_redundancy"
	ReasonNarrowed      = "group_narrowed"
	ReasonOneDrive      = "registry_one_drive"
	ReasonAlone         = "registry_alone"
	ReasonSetting       = "scheme_setting"
	ReasonChunksMissing = "chunks_missing"
	ReasonObjectsLost   = "objects_lost"

	ReasonDriveUnchecked  = "drive_unchecked"
	ReasonDriveIncomplete = "drive_incomplete"
	ReasonDriveHung       = "drive_hung"
	ReasonDriveUnreadable = "drive_unreadable"
	ReasonDriveSlow       = "drive_slow"
	ReasonLinkSlow        = "link_slow"
	ReasonVotePending     = "registry_vote_pending"
	ReasonMaintenance     = "node_maintenance"

	ReasonInconsistent    = "registry_inconsistent"
	ReasonCutOff          = "node_cut_off"
	ReasonUploadsRefused  = "uploads_refused"
	ReasonCapacityLimited = "capacity_limited"
	ReasonDriveChunks     = "drive_chunks"
	ReasonDrivesShared    = "drives_shared"
	ReasonHostShared      = "host_shared"

	ReasonCertificateExpires  = "certificate_expires"
	ReasonCertificateUnusable = "certificate_unusable"
	ReasonAdminTokenUnusable  = "admin_token_unusable"
	ReasonRebuildWait         = "rebuild_wait"
	ReasonBackupOld           = "backup_old"
	ReasonTaskOverdue         = "task_overdue"
	ReasonRestoreHold         = "restore_hold"
	ReasonRepairPaused        = "repair_paused"
	ReasonSchemePaused        = "scheme_paused"
	ReasonUpgradeHeld         = "upgrade_held"
	ReasonMigrationPaused     = "migration_paused"
	ReasonGCPaused            = "gc_paused"
	ReasonDeletionBlocked     = "deletion_blocked"
	ReasonKeyMissing          = "encryption_key_missing"
	ReasonKMSUnavailable      = "kms_unavailable"
	ReasonVaultTokenExpires   = "vault_token_expires"
	ReasonKMSGrantMissing     = "kms_grant_missing"
	ReasonProvisioning        = "provisioning_differs"
	ReasonSettingsDiffer      = "settings_differ"
	ReasonAccessKeyExpires    = "access_key_expires"
	ReasonVersionsUnexpired   = "versions_unexpired"
	ReasonTooManyUploads      = "too_many_uploads"
	ReasonSettingsInactive    = "settings_inactive"
	ReasonProxyUntrusted      = "proxy_untrusted"

	ReasonFeedBlocked = "feed_blocked"
	ReasonFeedLost    = "feed_lost"
	ReasonFeedPaused  = "feed_paused"
	ReasonFeedLag     = "feed_lag"
	ReasonFeedFilling = "feed_filling"

	ReasonBackupFailed  = "backup_failed"
	ReasonBackupOverdue = "backup_overdue"
	ReasonBackupExposed = "backup_exposed"
	ReasonBackupDamaged = "backup_damaged"

	ReasonReplicaDiverged = "replica_diverged"

	ReasonRestoreUnfinished = "restore_unfinished"

	ReasonMigrating        = "bucket_migrating"
	ReasonMigrationFailing = "migration_failing"
	ReasonVolumeNotFreed   = "minio_volume_not_freed"

	ReasonOldKeySaved = "old_encryption_key_saved"

	ReasonBucketRestoring      = "bucket_restoring"
	ReasonBucketRestoreStalled = "bucket_restore_stalled"
)

// StoreRef names a store.
type StoreRef struct {
	ID   layout.DriveID `json:"id"`
	Node NodeRef        `json:"node"`
	Dir  string         `json:"dir,omitempty"` // "" if the node could not be asked
}
