package health

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func inactiveSettingsMessage(s admin.InactiveSettings) string {
	var named []string
	for _, setting := range s.First {
		named = append(named, fmt.Sprintf("%s of %q", setting.Setting, setting.Bucket))
	}
	more := s.Count - len(named)
	return when(s.Count > 0, "settings from an earlier release have no effect: "+strings.Join(named, ", ")+when(more > 0, " and "+count(more, "other setting")))
}
