package admin

import (
	"fmt"
	"testing"
)

func TestTheCureOfAnOverrideIsNotItsAlternative(t *testing.T) {
	restart := []string{"systemctl", "restart"}
	alternative := Remedy{Commands: [][]string{{"partctl", "config", "set"}}}
	all := SettingDifferences{
		{Steps: []Remedy{{Commands: [][]string{{"partd", "config", "unset"}, restart}}, alternative}},
		{Steps: []Remedy{{Commands: [][]string{restart}}, alternative}},
	}
	if got := fmt.Sprint(all.commands()); got != "[[partd config unset] [systemctl restart]]" {
		t.Errorf("got %s", got)
	}
}
