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
	// OffSite is absent unless an off-site copy has been made or is expected. Its Number is 0 if none has been made.
	OffSite *OffSiteCopy `json:"off_site,omitempty"`
	// Damaged are the backups in DamagedDir that are known to be damaged.
	Damaged    []uint64 `json:"damaged,omitempty"`
	DamagedDir string   `json:"damaged_dir,omitempty"`
}

// OffSiteCopy is the newest complete backup after which the command of --then has succeeded.
type OffSiteCopy struct {
	Number     int       `json:"number"`
	AsOf       time.Time `json:"as_of,omitzero"`
	AgeSeconds float64   `json:"age_seconds,omitempty"`
}

// Describe returns the text that follows the label "Last complete backup:", or "" for nil.
func (b *LastBackup) Describe() string {
	switch {
	case b == nil:
		return ""
	case b.Number == 0:
		return "none recorded; this cluster has never reported a backup of its objects"
	}
	return fmt.Sprintf("%s (backup %d in %s)%s", backupAge(b.AgeSeconds), b.Number, b.Dir, b.OffSite.describe())
}

func (c *OffSiteCopy) describe() string {
	switch {
	case c == nil:
		return ""
	case c.Number == 0:
		return "; off-site copy: none"
	}
	return fmt.Sprintf("; off-site copy: %s (backup %d)", backupAge(c.AgeSeconds), c.Number)
}

func backupAge(seconds float64) string {
	const day = 24 * time.Hour
	switch age := time.Duration(seconds * float64(time.Second)); {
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
