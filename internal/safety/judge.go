// Package safety decides whether a change to a cluster is safe. It does no I/O and reads no clock: callers gather the
// facts, and act on the verdict. See DESIGN.md.
package safety

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// Cluster holds the facts that a verdict rests on. Each kind of Change says which of them it needs.
type Cluster struct {
	Members Members
	Leader  layout.NodeID

	Drives  map[layout.DriveID]Drive
	Groups  []layout.Group
	Tallies []layout.Tally
	// ForgetsOrigins is true before cluster version 9; see WithoutMovingSlots.
	ForgetsOrigins bool
	// Uploads says which drives accept writes.
	Uploads *layout.View

	// Searched holds the results of the searches that earlier verdicts have asked for.
	Searched []Result
}

// Change is one of Stop, Read, VoteChange, DriveChange, SchemeChange, Move and Disposal.
type Change interface {
	judge(Cluster) Verdict
}

// Judge says whether a change is safe.
func Judge(c Cluster, change Change) Verdict { return change.judge(c) }

// Answer is the kind of a Verdict.
type Answer uint8

// The values of Answer.
const (
	Safe        Answer = iota
	Unsafe             // see Verdict.Reasons
	SearchFirst        // search the drives for Verdict.Search, add the result to Cluster.Searched, and ask again
	Invalid            // the change makes no sense in this cluster
)

// Override names what lets an operator make an unsafe change.
type Override string

// The values of Override.
const (
	NoOverride    Override = ""
	Force         Override = "--force"
	AllowDowntime Override = "--override allow-downtime"
	AllowDataLoss Override = "--override allow-data-loss"
)

// Verdict is the answer to a Change.
type Verdict struct {
	Answer   Answer
	Reasons  []string
	Override Override
	// Unchecked says that a reason is only a lack of knowledge.
	Unchecked bool
	Search    Loss

	// Outlook and Quorum describe the data and the registry after the change, if it concerns them.
	Outlook Outlook
	Quorum  Quorum
}

// Allows reports whether the change may be made. overridden says that the operator has given the command's override.
func (v Verdict) Allows(overridden bool) bool {
	return v.Answer == Safe || v.Answer == Unsafe && overridden && v.Override != NoOverride
}

// Problem returns the reasons as one text.
func (v Verdict) Problem() string { return strings.Join(v.Reasons, "; ") }

// refuse returns v with another reason.
func (v Verdict) refuse(override Override, format string, args ...any) Verdict {
	v.Answer, v.Override, v.Reasons = Unsafe, override, append(v.Reasons, fmt.Sprintf(format, args...))
	return v
}

func refuse(override Override, format string, args ...any) Verdict {
	return Verdict{}.refuse(override, format, args...)
}
