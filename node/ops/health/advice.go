package health

import (
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// destructive are the commands that a finding may suggest only as a last resort, with their effects.
var destructive = []struct{ command, effect string }{
	{"partctl drive replace", "A dead drive never returns automatically, and any data that has no other copy is lost with it."},
	{"partctl gc run --override", "Skipping the grace period fails running downloads of deleted objects."},
	{"partctl scheme set 1+0", "Scheme 1+0 keeps one copy of each object, so a drive failure then loses data."},
	{"partctl node decommission", "Decommissioning a node cannot be undone."},
	{"partctl member remove", "A removed node cannot rejoin unless you reset its membership."},
	{"partctl registry recover", "Recovering the registry can lose acknowledged writes; the command shows a preview first."},
}

// effectOf returns the warning for a destructive command, and "" for any other.
func effectOf(command []string) string {
	for _, d := range destructive {
		prefix := strings.Fields(d.command)
		if slices.Equal(command[:min(len(prefix), len(command))], prefix) && !slices.Contains(command, "--dry-run") {
			return d.effect
		}
	}
	return ""
}

const ifLostHint = "for the commands to use after a permanent loss, run partctl health --if-lost"

// advise sets what r tells the operator to do. lost says that what is offline is not expected back.
func advise(s *admin.Status, r *admin.Reason, f finding, lost bool) {
	r.Do, r.Commands, r.LastResort, r.Withheld = plain(f.do), nil, nil, false
	if f.cure == nil {
		return
	}
	if f.code == admin.ReasonDamaged { // nothing else ends it, and the command only shows a preview
		r.Commands = f.cure(s)
		return
	}
	offline := len(s.Down)+len(s.Lost) > 0
	waiting, withheld := offline && !lost, false
	var last [][]string
	for _, command := range f.cure(s) {
		switch effect := effectOf(command); {
		case waiting && (effect != "" || f.outage && slices.Equal(command, inviteNode(s)[0])):
			withheld = true
		case slices.Equal(command, inviteNode(s)[0]):
			add := howToAddNode(s.Evidence.Installation, ". You can ")
			r.Do += when(len(add.Commands) == 0, add.Text)
			r.Commands = append(r.Commands, add.Commands...)
		case effect == "":
			r.Commands = append(r.Commands, command)
		default:
			last = append(last, command)
		}
	}
	if withheld {
		r.Do, r.Withheld = r.Do+"; "+ifLostHint, true
	}
	r.LastResort = lastResortOf(s, last)
}

// lastResortOf adds the warning to destructive commands. It returns nil if there are none.
func lastResortOf(s *admin.Status, all [][]string) *admin.LastResort {
	if len(all) == 0 {
		return nil
	}
	warning := []string{"Use this only if nothing else helps."}
	if len(s.Down)+len(s.Lost) > 0 {
		warning = []string{"Use this only if the offline node or drive will never come back."}
	}
	for _, command := range all {
		if effect := effectOf(command); !slices.Contains(warning, effect) {
			warning = append(warning, effect)
		}
	}
	return &admin.LastResort{Warning: strings.Join(warning, " "), Commands: distinct(all)}
}

func distinct(all [][]string) (once [][]string) {
	for _, command := range all {
		if !slices.ContainsFunc(once, func(other []string) bool { return slices.Equal(command, other) }) {
			once = append(once, command)
		}
	}
	return once
}

// AssumeLost changes the advice of an assessed status to that for a permanent loss of all offline
// nodes and drives, however recently they went offline.
func AssumeLost(s *admin.Status) {
	for i, r := range s.Reasons {
		if at := slices.IndexFunc(findings, func(f finding) bool { return f.code == r.Code && f.severity == r.Severity }); at >= 0 {
			advise(s, &s.Reasons[i], findings[at], true)
		}
	}
	shareAdvice(s, true)
}

// MeasureOutage sets LongOffline from Offline, Lost and the drives of nodes. The answering node's
// uptime counts too, because after a power failure the other nodes are probably still starting.
func MeasureOutage(s *admin.Status, nodes []admin.Node, now time.Time, uptime, grace time.Duration) {
	shortest := uptime
	for _, n := range s.Offline {
		if !n.LastSeen.IsZero() {
			shortest = min(shortest, now.Sub(n.LastSeen))
		}
	}
	for _, n := range nodes {
		if slices.Contains(s.Former, n.Ref()) && !n.LastSeen.IsZero() {
			shortest = min(shortest, now.Sub(n.LastSeen))
		}
		for _, drive := range n.Stores {
			if drive.State == admin.StoreDown && (!n.MaintenanceUntil.IsZero() || n.Contact == admin.ContactRunning) { // it is expected back
				shortest = 0
			}
			if n.Alive && slices.ContainsFunc(s.Lost, func(l admin.LostStore) bool { return l.ID == drive.ID }) {
				shortest = min(shortest, time.Duration(drive.MissingSeconds*float64(time.Second)))
			}
		}
	}
	s.LongOffline = len(s.Down)+len(s.Lost) > 0 && shortest >= grace
}
