package health

import (
	"fmt"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestTheCureOfAnOverrideIsNotItsAlternative(t *testing.T) {
	restart := []string{"systemctl", "restart"}
	alternative := admin.Remedy{Commands: [][]string{{"partctl", "config", "set"}}}
	all := admin.SettingDifferences{
		{Steps: []admin.Remedy{{Commands: [][]string{{"partd", "config", "unset"}, restart}}, alternative}},
		{Steps: []admin.Remedy{{Commands: [][]string{restart}}, alternative}},
	}
	if got := fmt.Sprint(settingDifferencesCommands(all)); got != "[[partd config unset] [systemctl restart]]" {
		t.Errorf("got %s", got)
	}
}
