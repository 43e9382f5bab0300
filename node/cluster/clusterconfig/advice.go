package clusterconfig

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// steps says how to give all nodes the same value. That is the cluster value if there is one. Otherwise it is one that
// somebody has chosen, rather than the default. No step turns encryption off.
func (c comparison) steps(upgraded bool) (steps []admin.Remedy) {
	if shared, isSet := c.cluster[c.setting.Key]; isSet && !c.endsEncryption(shared) {
		steps = c.removeOverrides(shared)
		if theirs := c.commonest(c.without(shared)); len(c.resisting(theirs)) == 0 && !c.endsEncryption(theirs) {
			steps = append(steps, c.orSetForAll(theirs))
		}
		return steps
	}
	chosen := c.commonest(c.without(defaultOf(c.setting)))
	if upgraded && c.setting.CanDelete && len(c.resisting(defaultOf(c.setting))) > 0 && len(c.resisting(chosen)) == 0 {
		return append(c.removeOverrides(defaultOf(c.setting)), c.orSetForAll(chosen)) // the value may be a forgotten one
	}
	if upgraded {
		return append([]admin.Remedy{c.setForAll("set "+c.setting.Key+" for all nodes", chosen)}, c.removeOverrides(chosen)...)
	}
	if c.setting.CanDelete { // a node's own value takes effect without a preview
		text := "finish the upgrade, and then choose " + c.setting.Key + ` with "partctl config set", which asks before it deletes anything`
		return []admin.Remedy{{Text: text, Commands: [][]string{{"partctl", "upgrade", "status"}}}}
	}
	for _, m := range c.without(chosen) {
		steps = append(steps, m.setOwn(c.setting.Key, chosen))
	}
	return steps
}

func (c comparison) endsEncryption(value string) bool {
	return c.setting.Key == encryptionKey && value == "false"
}

func (c comparison) setForAll(text, value string) admin.Remedy {
	if c.setting.CanDelete {
		text += "; the command asks before it deletes anything"
	}
	command := append([]string{"partctl", "config"}, setWords(c.setting.Key, value)...)
	return admin.Remedy{Text: text, Commands: [][]string{command}}
}

func (c comparison) orSetForAll(value string) admin.Remedy {
	return c.setForAll(fmt.Sprintf("or, only if %.200q is right, use it on all nodes", value), value)
}

// setWords returns the arguments of a config command, in a form in which the value cannot be taken for a flag.
func setWords(key, value string) []string {
	if strings.HasPrefix(value, "-") {
		return []string{"set", key + "=" + value}
	}
	return []string{"set", key, value}
}

func (c comparison) removeOverrides(value string) (steps []admin.Remedy) {
	for _, m := range c.resisting(value) {
		steps = append(steps, m.removeOverride(c.setting.Key))
	}
	return steps
}

// removeOverride says how to make the node follow the cluster value.
func (m Member) removeOverride(key string) admin.Remedy {
	if m.Own[key].Source == clustersettings.SourceFile {
		return m.editFile("remove "+key+" from the settings file", "unset", key)
	}
	return m.editByHand("remove " + m.origin(key))
}

// setOwn says how to change the node's own value, while the cluster cannot have one.
func (m Member) setOwn(key, value string) admin.Remedy {
	own, hasOwn := m.Own[key]
	hasFile := m.File != "" || m.Unit == systemd.Unit
	if hasFile && (!hasOwn || !own.overrides() || own.Source == clustersettings.SourceFile) {
		return m.editFile("set "+key+" in the settings file", setWords(key, value)...)
	}
	return m.editByHand(fmt.Sprintf("set %s to %q", m.origin(key), value))
}

// origin names the flag or variable that gives the node its value.
func (m Member) origin(key string) string {
	switch source := m.Own[key].Source; source {
	case clustersettings.SourceFlag:
		return "the flag --" + strings.ReplaceAll(key, "_", "-")
	case clustersettings.SourceEnvironment:
		return "the variable PARTSTORE_" + strings.ToUpper(key)
	case clustersettings.SourceProgram:
		return "the field of node.Config for " + key
	case "", sourceNode, clustersettings.SourceDefault, clustersettings.SourceFile:
		return "the flag, variable or file entry for " + key
	default:
		return "the variable " + source
	}
}

func (m Member) editFile(what string, words ...string) admin.Remedy {
	edit := append([]string{"partd", "config"}, words...)
	if m.File != "" {
		edit = append(edit, "--config", m.File)
	}
	r := admin.Remedy{Text: "on " + m.Name + ", " + what + ", and restart the node", Commands: [][]string{edit}}
	if m.Unit != "" {
		r.Commands = append(r.Commands, []string{"systemctl", "restart", m.Unit})
	}
	return r
}

// editByHand is for flags and variables, which no command can change, and which a restart in place would keep.
func (m Member) editByHand(what string) admin.Remedy {
	if m.Unit == "" {
		return admin.Remedy{Text: "on " + m.Name + ", " + what + ", and then stop and start partd, or recreate its container"}
	}
	return admin.Remedy{
		Text:     fmt.Sprintf(`on %s, %s ("systemctl cat %s" shows the files of the service), and then restart the node`, m.Name, what, m.Unit),
		Commands: [][]string{{"systemctl", "daemon-reload"}, {"systemctl", "restart", m.Unit}},
	}
}
