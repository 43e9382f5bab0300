package admin

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Cause is one thing that is wrong, such as a missing drive, with its consequences and what to do about it.
type Cause struct {
	Summary  string     `json:"summary"` // one line, such as "n3: /mnt/drive1 is missing"
	Severity Severity   `json:"severity"`
	Since    *time.Time `json:"since,omitempty"`  // that of its worst finding
	Detail   string     `json:"detail,omitempty"` // such as the drive's error

	Node   NodeRef          `json:"node,omitzero"` // set if the whole node has the fault
	Drives []layout.DriveID `json:"drives,omitempty"`

	// Findings has the codes of all findings that follow from the cause, including those in the Effects of another.
	Findings []string `json:"findings,omitempty"`
	// Code is set if the cause is itself a finding. Otherwise Effects has the findings that follow from it.
	Code    string   `json:"code,omitempty"`
	Effects []Effect `json:"effects,omitempty"`
	Risk    string   `json:"risk,omitempty"` // that of the worst finding

	Steps      []Remedy    `json:"steps,omitempty"`   // none if there is nothing to do
	IfLost     []Remedy    `json:"if_lost,omitempty"` // steps that are withheld until health.AssumeLost
	LastResort *LastResort `json:"last_resort,omitempty"`
}

// Effect is a finding that follows from a Cause.
type Effect struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// Remedy is one piece of advice. Its text says when it applies, and what to do before its commands.
type Remedy struct {
	Text     string     `json:"text"`
	Commands [][]string `json:"commands,omitempty"`
	// EmptyDrive is the path at which the text asks for an empty drive.
	EmptyDrive string `json:"empty_drive,omitempty"`
	// IfLostHint marks the step that only points to the advice for a permanent loss.
	IfLostHint bool `json:"if_lost_hint,omitempty"`
}
