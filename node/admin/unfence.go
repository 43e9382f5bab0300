package admin

import (
	"fmt"
)

// UnfenceStep says how far a node has got with lifting the fence of a drive.
type UnfenceStep string

// The values of UnfenceStep. The drive is fenced in all of them but UnfenceDone.
const (
	UnfenceVerifying UnfenceStep = "verifying"
	UnfenceHealing   UnfenceStep = "healing"
	UnfenceDone      UnfenceStep = "done"
	UnfenceFailed    UnfenceStep = "failed"
)

// Unfence is the latest attempt of "partctl drive in" to lift the fence of a drive. It is zero if there was none since
// the drive's node started.
type Unfence struct {
	Step          UnfenceStep `json:"step"`
	TotalBytes    int64       `json:"total_bytes"`
	VerifiedBytes int64       `json:"verified_bytes"`
	SecondsLeft   float64     `json:"seconds_left"` // of the verification; 0 if unknown

	DamagedChunks  int `json:"damaged_chunks"`
	UnhealedChunks int `json:"unhealed_chunks"` // damaged or missing, and not rebuilt by the end of the attempt

	Failure string `json:"failure,omitempty"` // why the drive stays fenced
}

// Running reports whether the attempt has begun and not ended.
func (u Unfence) Running() bool { return u.Step == UnfenceVerifying || u.Step == UnfenceHealing }

// Progress returns a text such as "verifying, 40 %, 1.2 TiB and 3 hours left".
func (u Unfence) Progress() string {
	if u.Step != UnfenceVerifying || u.TotalBytes == 0 {
		return string(u.Step)
	}
	read := Rebuild{TotalBytes: u.TotalBytes, LeftBytes: u.TotalBytes - u.VerifiedBytes, SecondsLeft: u.SecondsLeft}
	return fmt.Sprintf("%s, %s", u.Step, read.Progress())
}
