package admin

import (
	"fmt"
	"strings"
)

// InactiveSettings describes the QingStor notification, replication, mirror and logging settings
// that an earlier release stored. They have no effect until they are put again.
type InactiveSettings struct {
	Count int               `json:"count"`
	First []InactiveSetting `json:"first"` // the first NamedInactiveSettings, by bucket
}

// NamedInactiveSettings is how many settings a status names.
const NamedInactiveSettings = 10

// InactiveSetting is one such setting. Support bundles hash the bucket's name, which they recognize
// by its field name and by its quotes in a message.
type InactiveSetting struct {
	Bucket  string `json:"bucket"`
	Setting string `json:"setting"`
}

func (s InactiveSettings) message() string {
	var named []string
	for _, setting := range s.First {
		named = append(named, fmt.Sprintf("%s of %q", setting.Setting, setting.Bucket))
	}
	more := s.Count - len(named)
	return when(s.Count > 0, "settings from an earlier release have no effect: "+strings.Join(named, ", ")+when(more > 0, " and "+count(more, "other setting")))
}
