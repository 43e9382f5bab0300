package admin

import "time"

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
