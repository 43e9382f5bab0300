package admin

import (
	"fmt"
	"slices"
	"time"
)

// RegistryAudit is the latest check of all registry rows that a node knows of.
type RegistryAudit struct {
	Index uint64 `json:"index"` // the log index of the rows that were checked

	// Began and WorkSeconds describe the node's own latest audit. They are absent if it has not
	// finished one since it started.
	Began       time.Time `json:"began,omitzero"`
	WorkSeconds float64   `json:"work_seconds,omitempty"`

	// Problems are rows that contradict each other, and IndexProblems are wrong rows that a reindex
	// corrects. Each list has at most 10.
	Problems      []string `json:"problems,omitempty"`
	IndexProblems []string `json:"index_problems,omitempty"`

	// StopsGC says that no chunks are deleted until an audit passes.
	StopsGC bool `json:"stops_gc,omitempty"`
}

// failure is the message of ReasonInconsistent.
func (a *RegistryAudit) failure() string {
	if a == nil || len(a.Problems)+len(a.IndexProblems) == 0 {
		return ""
	}
	all := slices.Concat(a.Problems, a.IndexProblems)
	return fmt.Sprintf("the registry audit at log index %d failed%s: %s%s", a.Index,
		when(a.StopsGC, ", so garbage collection is stopped"), all[0], when(len(all) > 1, "; and more"))
}

func (a *RegistryAudit) cure() [][]string {
	if len(a.Problems) == 0 {
		return commands("partctl", "registry", "reindex")
	}
	return append(commands("partctl", "registry", "backup", "inconsistent.backup"), commands("partctl", "support", "bundle")...)
}
