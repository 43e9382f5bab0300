package health

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func settingDifferencesMessage(all admin.SettingDifferences) string {
	var differing, texts []string
	for _, d := range all {
		if d.OutOfRange == "" {
			differing = append(differing, settingDifferenceDescribe(d))
			continue
		}
		var users []admin.NodeRef
		for _, n := range d.Nodes {
			users = append(users, n.Node)
		}
		texts = append(texts, fmt.Sprintf("%s on %s: %s", d.Key, firstNames(users), d.OutOfRange))
	}
	if len(differing) > 0 {
		texts = append(texts, "nodes answer clients differently: "+strings.Join(differing, "; "))
	}
	return strings.Join(texts, "; ")
}

func firstNames(nodes []admin.NodeRef) string {
	named := nodes[:min(len(nodes), namedLapses)]
	more := len(nodes) - len(named)
	return names(named) + when(more > 0, " "+words.More(more))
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
		texts = append(texts, fmt.Sprintf("%.200q on %s", value, firstNames(users[value])))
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
