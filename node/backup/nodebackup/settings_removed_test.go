package nodebackup

import (
	"strings"
	"testing"
)

func TestRestoredSettingsHaveNoRemovedValues(t *testing.T) {
	for _, text := range []string{
		"admin_local_access: %s # as before\n", `"admin_local_access": '%s'`, "Environment=PARTSTORE_ADMIN_LOCAL_ACCESS=%s",
		"ExecStart=partd serve --admin-local-access %s --scheme auto",
	} {
		for value, want := range map[string]string{"auto": "restricted", "open": "open"} {
			if got := withoutRemovedValues([]byte(strings.Replace(text, "%s", value, 1))); string(got) != strings.Replace(text, "%s", want, 1) {
				t.Errorf("%q with %s became %q", text, value, got)
			}
		}
	}
}
