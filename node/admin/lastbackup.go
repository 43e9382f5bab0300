package admin

import (
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/words"
)

// LastBackup is the newest complete backup that "partctl backup create" has reported. Number is 0 if there is none.
type LastBackup struct {
	Number     int       `json:"number"`
	Dir        string    `json:"dir,omitempty"` // on the machine that ran the command
	AsOf       time.Time `json:"as_of,omitzero"`
	AgeSeconds float64   `json:"age_seconds,omitempty"`
	// ExposedDir is the directory of the last backup, complete or not, if other accounts can read it.
	ExposedDir string `json:"exposed_dir,omitempty"`
}

// Describe returns the text that follows the label "Last complete backup:", or "" for nil.
func (b *LastBackup) Describe() string {
	switch {
	case b == nil:
		return ""
	case b.Number == 0:
		return "none recorded"
	}
	return fmt.Sprintf("%s (backup %d in %s)", b.age(), b.Number, b.Dir)
}

func (b *LastBackup) age() string {
	const day = 24 * time.Hour
	switch age := time.Duration(b.AgeSeconds * float64(time.Second)); {
	case age < -time.Minute:
		return "age unknown, because its date is in the future"
	case age < time.Minute:
		return "less than a minute ago"
	case age < 2*time.Hour:
		return words.Count(int(age/time.Minute), "minute") + " ago"
	case age < 2*day:
		return words.Count(int(age/time.Hour), "hour") + " ago"
	default:
		return words.Count(int(age/day), "day") + " ago"
	}
}
