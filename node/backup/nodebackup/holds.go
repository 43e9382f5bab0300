package nodebackup

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/node/admin"
)

const (
	// HoldTime is how long a node keeps its chunks for a backup that has stopped responding.
	HoldTime = 2 * time.Minute
	maxHolds = 16
	// maxLeases limits the holds that a node knows of, including those that ended within HoldTime.
	maxLeases = 1024

	clusterHoldPrefix = "cluster-"
)

var (
	errHoldEnded = fmt.Errorf("%w: the node restarted, or did not hear from the backup for %s, so it may have freed chunks; run the backup again", admin.ErrRefused, HoldTime)
	errReleased  = fmt.Errorf("%w: the backup has ended; run it again", admin.ErrRefused)
	errManyHolds = fmt.Errorf("%w: %d backups are running already", admin.ErrRefused, maxHolds)

	clusterHoldName = regexp.MustCompile("^" + clusterHoldPrefix + "[A-Z2-7]{26,64}$")
)

// IsClusterHold reports whether a hold belongs to the backup of several nodes.
func IsClusterHold(name string) bool { return clusterHoldName.MatchString(name) }

// Holds are the running backups of a node. They expire, so a backup that was killed leaves nothing paused.
// The zero Holds is ready to use.
//
// The hold of a single node cannot be renewed once it has expired, because its backup could not tell a freed chunk
// from a damaged one. That of a cluster can, on any node, because its backup has each part whole or not at all.
type Holds struct {
	mu    sync.Mutex
	holds map[string]holdState
}

type holdState struct {
	expires time.Time
	ended   bool // it is remembered so that a node that missed the end does not bring it back
	machine string
}

// Lease is the hold of a cluster, as nodes tell each other of it.
type Lease struct {
	Name  string        `json:"name"`
	Left  time.Duration `json:"left"`
	Ended bool          `json:"ended,omitempty"`
	// Machine says where the backup runs. Release 0.6 omits it.
	Machine string `json:"machine,omitempty"`
}

// Begin starts the hold of a single node and returns its name.
func (h *Holds) Begin() (string, error) { return h.begin(rand.Text()) }

// BeginCluster starts the hold of a cluster on this node and returns its name.
func (h *Holds) BeginCluster() (string, error) { return h.begin(clusterHoldPrefix + rand.Text()) }

func (h *Holds) begin(name string) (string, error) {
	defer h.lock()()
	if h.running() >= maxHolds {
		return "", errManyHolds
	}
	h.holds[name] = holdState{expires: time.Now().Add(HoldTime)}
	return name, nil
}

// Renew extends a hold. For a single node, it returns nil only if the hold has been in effect since it began.
func (h *Holds) Renew(name string) error {
	defer h.lock()()
	switch state, found := h.holds[name]; {
	case state.ended:
		return errReleased
	case !found && !IsClusterHold(name):
		return errHoldEnded
	case !found && h.running() >= maxHolds:
		return errManyHolds
	}
	h.holds[name] = holdState{expires: time.Now().Add(HoldTime), machine: h.holds[name].machine}
	return nil
}

// SetMachine records where the backup with a hold runs.
func (h *Holds) SetMachine(name, machine string) {
	defer h.lock()()
	if state, found := h.holds[name]; found {
		state.machine = machine
		h.holds[name] = state
	}
}

// Machines returns where backups are known to run, sorted.
func (h *Holds) Machines() (machines []string) {
	defer h.lock()()
	for _, state := range h.holds {
		if !state.ended && state.machine != "" {
			machines = append(machines, state.machine)
		}
	}
	slices.Sort(machines)
	return slices.Compact(machines)
}

// End ends a hold, if it is in effect.
func (h *Holds) End(name string) {
	defer h.lock()()
	delete(h.holds, name)
	if IsClusterHold(name) && len(h.holds) < maxLeases {
		h.holds[name] = holdState{expires: time.Now().Add(HoldTime), ended: true}
	}
}

// Leases returns the holds of the cluster.
func (h *Holds) Leases() (leases []Lease) {
	defer h.lock()()
	for name, state := range h.holds {
		if IsClusterHold(name) {
			leases = append(leases, Lease{name, time.Until(state.expires), state.ended, state.machine})
		}
	}
	return leases
}

// Adopt adds the leases that another node had at the time asOf, and reports whether that changed anything.
func (h *Holds) Adopt(leases []Lease, asOf time.Time) (changed bool) {
	defer h.lock()()
	for _, l := range leases {
		ours, found := h.holds[l.Name]
		theirs := holdState{asOf.Add(min(l.Left, HoldTime)), l.Ended, cmp.Or(l.Machine, ours.machine)}
		if ours.ended || !IsClusterHold(l.Name) || !found && len(h.holds) >= maxLeases {
			continue
		}
		if theirs.ended || theirs.expires.After(ours.expires) {
			h.holds[l.Name] = theirs
			changed = true
		}
	}
	return changed
}

// Active reports whether the node must keep its chunks.
func (h *Holds) Active() bool {
	defer h.lock()()
	return h.running() > 0
}

func (h *Holds) running() (count int) {
	for _, state := range h.holds {
		if !state.ended {
			count++
		}
	}
	return count
}

// lock also drops the holds that have expired.
func (h *Holds) lock() (unlock func()) {
	h.mu.Lock()
	if h.holds == nil {
		h.holds = map[string]holdState{}
	}
	maps.DeleteFunc(h.holds, func(_ string, state holdState) bool { return !time.Now().Before(state.expires) })
	return h.mu.Unlock
}
