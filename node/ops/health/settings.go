package health

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func settingDifferencesMessage(all admin.SettingDifferences) string {
	var texts []string
	for _, d := range all {
		texts = append(texts, settingDifferenceDescribe(d))
	}
	return when(len(all) > 0, "nodes answer clients differently: "+strings.Join(texts, "; "))
}

func settingDifferenceDescribe(d admin.SettingDifference) string {
	var values, texts []string
	users := map[string][]admin.NodeRef{}
	for _, n := range d.Nodes {
		if users[n.Value] == nil {
			values = append(values, n.Value)
		}
		users[n.Value] = append(users[n.Value], n.Node)
	}
	for _, value := range values {
		named := users[value][:min(len(users[value]), namedLapses)]
		more := len(users[value]) - len(named)
		texts = append(texts, fmt.Sprintf("%.200q on %s", value, names(named))+when(more > 0, " "+words.More(more)))
	}
	return d.Key + " is " + strings.Join(texts, ", but ")
}

func settingDifferencesSteps(all admin.SettingDifferences) (steps []admin.Remedy) {
	for _, d := range all {
		steps = append(steps, d.Steps...)
	}
	return steps
}

// settingDifferencesCommands returns those of each setting's first step, because a later step can be an alternative with the opposite
// effect. It leaves out a restart that helps only after an edit by hand.
func settingDifferencesCommands(all admin.SettingDifferences) (found [][]string) {
	for _, d := range all {
		if len(d.Steps) == 0 {
			continue
		}
		if first := d.Steps[0].Commands; len(first) > 0 && first[0][0] != "systemctl" {
			found = append(found, first...)
		}
	}
	return found
}
