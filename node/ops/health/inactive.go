package health

import (
	"fmt"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func inactiveSettingsMessage(s admin.InactiveSettings) string {
	var named []string
	for _, setting := range s.First {
		named = append(named, fmt.Sprintf("%s of %q", setting.Setting, setting.Bucket))
	}
	return when(s.Count > 0, "settings from an earlier release have no effect: "+words.Some(named, s.Count, ", "))
}
