package admin

import "time"

// Backup describes the backups of the registry that a node makes automatically.
type Backup struct {
	Dir   string    `json:"dir"`
	File  string    `json:"file,omitempty"` // the newest; absent if there is none
	Made  time.Time `json:"made,omitzero"`
	Fault string    `json:"fault,omitempty"` // of the last attempt
	Old   bool      `json:"old,omitempty"`   // the last attempt failed, or a backup is overdue by an hour
}

func (b Backup) String() string {
	newest := "none known"
	if b.File != "" {
		newest = "newest " + b.Made.UTC().Format(time.RFC3339)
	}
	return newest + when(b.Fault != "", "; "+b.Fault)
}
