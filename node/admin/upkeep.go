package admin

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
)

// Upkeep lists the nodes that need an operator's attention for a reason of their own.
type Upkeep struct {
	CertificatesExpired  Lapses `json:"certificates_expired,omitempty"`
	CertificatesExpiring Lapses `json:"certificates_expiring,omitempty"`
	CertificatesUnusable Lapses `json:"certificates_unusable,omitempty"`
	CertificatesEarly    Lapses `json:"certificates_not_yet_valid,omitempty"`
	ChainsWrong          Lapses `json:"certificate_chains_wrong,omitempty"`
	AdminTokensUnusable  Lapses `json:"admin_tokens_unusable,omitempty"`
	RebuildWaits         Lapses `json:"rebuild_waits,omitempty"`
	BackupsOld           Lapses `json:"backups_old,omitempty"`
	RestoreHolds         Lapses `json:"restore_holds,omitempty"`
	UpgradeHolds         Lapses `json:"upgrade_holds,omitempty"`
	GCPauses             Lapses `json:"gc_pauses,omitempty"`
	DeletionsBlocked     Lapses `json:"deletions_blocked,omitempty"`
	KeysMissing          Lapses `json:"keys_missing,omitempty"`
	OldKeysSaved         Lapses `json:"old_keys_saved,omitempty"`
	KMSUnavailable       Lapses `json:"kms_unavailable,omitempty"`
	VaultExpiring        Lapses `json:"vault_expiring,omitempty"`
	ProvisioningDiffers  Lapses `json:"provisioning_differs,omitempty"`
	PartsLost            Lapses `json:"parts_lost,omitempty"`
	LostListsUnread      Lapses `json:"lost_lists_unread,omitempty"`
	TasksOverdue         Lapses `json:"tasks_overdue,omitempty"`
	DrivesUnchecked      Lapses `json:"drives_unchecked,omitempty"`
	DrivesIncomplete     Lapses `json:"drives_incomplete,omitempty"`
	DrivesHung           Lapses `json:"drives_hung,omitempty"`
	DrivesSlow           Lapses `json:"drives_slow,omitempty"`
	DrivesUnreadable     Lapses `json:"drives_unreadable,omitempty"`
	Maintenance          Lapses `json:"maintenance,omitempty"`
	InternalProxies      Lapses `json:"internal_proxies,omitempty"` // see Node.UntrustedProxies
	PublicProxies        Lapses `json:"public_proxies,omitempty"`
}

// Lapse is one such node, with the time or the error.
type Lapse struct {
	NodeRef
	Detail string `json:"detail"`
}

// Lapses are the nodes that have the same kind of lapse.
type Lapses []Lapse

// Add records the problems that a node reports.
func (u *Upkeep) Add(n Node) {
	if c := n.Certificate; c != nil {
		end := cmp.Or(c.Problem, c.NotAfter.UTC().Format(time.RFC3339))
		u.CertificatesExpired.addIf(c.Expired, n, end)
		u.CertificatesExpiring.addIf(c.Expiring, n, end)
		u.CertificatesEarly.addIf(c.NotYetValid, n, c.Problem)
		u.CertificatesUnusable.addIf(c.Fault != "", n, c.Fault)
		u.ChainsWrong.addIf(c.WrongIssuer != "", n, c.WrongIssuer)
	}
	u.RestoreHolds.addIf(n.RestoreHold, n, "held")
	u.UpgradeHolds.addIf(n.HoldsUpgrade, n, "held")
	u.GCPauses.addIf(!n.GCPausedUntil.IsZero(), n, "until "+n.GCPausedUntil.UTC().Format(time.RFC3339))
	u.DeletionsBlocked.addIf(n.DeletionBlocked != "", n, n.DeletionBlocked)
	u.KeysMissing.addIf(len(n.MissingKeys) > 0, n, "key ID "+strings.Join(n.MissingKeys, ", "))
	u.OldKeysSaved.addIf(len(n.OldKeys) > 0, n, "key ID "+strings.Join(n.OldKeys, ", "))
	u.KMSUnavailable.addIf(n.KMSProblems != "", n, n.KMSProblems)
	u.VaultExpiring.addIf(n.VaultWarning != "", n, n.VaultWarning)
	u.AdminTokensUnusable.addIf(n.AdminTokenFault != "", n, n.AdminTokenFault)
	u.RebuildWaits.addIf(n.RebuildWait != "", n, n.RebuildWait+"; override: partctl node skip-wait "+terminal.Word(n.Name))
	u.ProvisioningDiffers.addIf(n.Provisioning != "", n, n.Provisioning)
	u.TasksOverdue.addIf(len(n.OverdueTasks) > 0, n, strings.Join(n.OverdueTasks, ", "))
	since := when(!n.MaintenanceSince.IsZero(), "since "+n.MaintenanceSince.UTC().Format(time.RFC3339)+", ")
	u.Maintenance.addIf(!n.MaintenanceUntil.IsZero(), n, since+"until "+n.MaintenanceUntil.UTC().Format(time.RFC3339))
	var internal, public []string
	for _, a := range n.UntrustedProxies {
		if front.IsInternal(a) {
			internal = append(internal, a.String())
		} else {
			public = append(public, a.String())
		}
	}
	u.InternalProxies.addIf(len(internal) > 0, n, "from "+strings.Join(internal, ", "))
	u.PublicProxies.addIf(len(public) > 0, n, "from "+strings.Join(public, ", "))
	unchecked, missing := 0, 0
	for _, s := range n.Stores {
		if s.AwaitsCheck() {
			unchecked++
		}
		if s.LacksChunks() {
			missing += s.MissingChunks
		}
	}
	u.DrivesUnchecked.addIf(unchecked > 0, n, words.Count(unchecked, "drive")+when(n.AppliedIndex == nil, "; the node is not responding"))
	u.DrivesIncomplete.addIf(missing > 0, n, "at least "+words.Count(missing, "chunk"))
	u.addImpairedDrives(n)
	if h := n.Heal; h != nil {
		u.PartsLost.addIf(h.LostParts > 0, n, words.Count(h.LostParts, "part"))
		u.LostListsUnread.addIf(h.LostPartsFault != "", n, h.LostPartsFault)
	}
	if b := n.Backup; b != nil {
		u.BackupsOld.addIf(b.Old, n, b.String())
	}
}

// addImpairedDrives notes the drives of n that hang, are slow or have unread files. A hung drive is named even after
// its data has been rebuilt, until an operator marks it dead.
func (u *Upkeep) addImpairedDrives(n Node) {
	var hung, slow, unread []string
	for _, s := range n.Stores {
		if s.Unread.Count > 0 && !s.Retired() {
			unread = append(unread, s.Dir+": "+s.Unread.String())
		}
		switch {
		case s.Hung && s.Duty != "dead":
			hung = append(hung, s.Dir)
		case s.SlowLatencySeconds > 0 && !s.Retired():
			slow = append(slow, fmt.Sprintf("%s, %.0f ms per operation", s.Dir, 1000*s.SlowLatencySeconds))
		}
	}
	u.DrivesHung.addIf(len(hung) > 0, n, strings.Join(hung, "; "))
	u.DrivesUnreadable.addIf(len(unread) > 0, n, strings.Join(unread, "; "))
	u.DrivesSlow.addIf(len(slow) > 0, n, strings.Join(slow, "; "))
}

func (l *Lapses) addIf(is bool, n Node, detail string) {
	if is {
		*l = append(*l, Lapse{n.Ref(), detail})
	}
}
