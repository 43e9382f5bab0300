package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
)

// settingsChange is one run of "partd config set" or "unset".
type settingsChange struct {
	path    string
	edits   []edit
	force   bool
	service *service // nil if none reads the file

	// What the node gets besides the file: the service's, or else this process's environment.
	flags   *pflag.FlagSet
	environ []string

	report    []string
	changed   bool
	allNodes  bool    // the node cannot reach its peers until they have the change too
	tooLate   bool    // all edits are of settings that apply only when a cluster or a node is created
	disks     []value // those whose new disks the service gets
	warnings  []string
	remaining []string // errors that the file had before, and still has
}

func changeSettings(cmd *cobra.Command, path string, edits []edit, environ []string, force bool) error {
	c := settingsChange{path: path, edits: edits, force: force, flags: cmd.Flags(), environ: environ}
	if s := findService(cmd.Context()); s.reads(path) {
		c.service, c.flags, c.environ = s, s.flags, s.environ
	}
	if err := updateFile(path, c.make); err != nil {
		return err
	}
	for _, line := range c.report {
		fmt.Fprintln(cmd.OutOrStdout(), line)
	}
	if c.service != nil {
		if err := c.service.account.takeNewDisks(cmd.OutOrStdout(), c.disks); err != nil {
			return fmt.Errorf("the change was saved, but the service cannot use a new disk yet: %w", err)
		}
	}
	for _, warning := range c.warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", terminal.Line(warning))
	}
	if len(c.remaining) > 0 {
		return fmt.Errorf("%s still has errors; fix them before you start or restart the node:\n%s", path, strings.Join(c.remaining, "\n"))
	}
	fmt.Fprintln(cmd.OutOrStdout(), c.nextStep())
	return nil
}

func (c *settingsChange) nextStep() string {
	saved := "Saved " + terminal.Word(c.path) + ". "
	switch {
	case !c.changed:
		return terminal.Word(c.path) + " was not changed."
	case c.tooLate:
		return saved + "The change has no effect on this cluster."
	case c.allNodes:
		return saved + "Nodes that differ in peer_tls or cluster_secret cannot reach each other. Make the same change on every node, stop all of them, and then start them."
	case c.service == nil:
		return saved + "Restart the node to apply the change."
	case c.service.stopped():
		return saved + "The change applies when the service starts."
	}
	return saved + "To apply the change, run: systemctl restart " + systemd.Unit
}

// make returns the edited file, unless it has errors that the old one did not have.
func (c *settingsChange) make(old []byte) ([]byte, error) {
	file := old
	for _, e := range c.edits {
		edited, replaced, err := e.apply(file)
		if err != nil {
			return nil, fmt.Errorf("%s was not changed: %w", c.path, err)
		}
		if _, known := settingNamed(e.name); !known && len(replaced) == 0 {
			return nil, fmt.Errorf(`%w: unknown setting %s ("partd serve --help" lists the settings)`, errUsage, settingNames().Quote(e.name))
		}
		file, c.report = edited, append(c.report, e.describe(replaced))
	}
	c.changed = string(file) != string(old)
	before, after := c.check(old), c.check(file)
	for _, e := range c.edits {
		if err := e.mistake(after.config.node); err != nil {
			return nil, fmt.Errorf("%s was not changed: %w", c.path, err)
		}
	}
	if after.values == nil { // nothing could be checked
		before.errors = nil
	}
	if added := notIn(after.errors, before.errors); len(added) > 0 {
		return nil, fmt.Errorf("%s was not changed, because the settings would be invalid:\n%s", c.path, strings.Join(added, "\n"))
	}
	obstacles := c.obstacles(before, after)
	if len(obstacles) > 0 && c.changed && !c.force {
		return nil, fmt.Errorf("%s was not changed, because the node could not work with the change:\n%s\nFix that and repeat the command, or add --force to save it anyway", c.path, strings.Join(obstacles, "\n"))
	}
	c.allNodes = before.hasCluster && !standsAlone(before.config.node) && !before.config.node.SamePeerSecurity(after.config.node)
	c.tooLate = after.hasCluster && !slices.ContainsFunc(c.edits, func(e edit) bool { return clustersettings.CreationAdvice(e.name) == "" })
	c.disks = c.valuesWithDisks(before, after)
	c.remaining, c.warnings = after.errors, slices.Concat(notIn(after.warnings, before.warnings), obstacles, c.cautions(before, after))
	if after.config.node.DataDir == "" && c.service == nil { // the node may get it as a flag
		c.remaining, c.warnings = nil, append(c.warnings, `the file has no data_dir, so only the change was checked; run "partd config check" with the flags of the node`)
	}
	return file, nil
}

// valuesWithDisks returns the values that the change has set, or all if the machine has never had a node. On any other, an empty
// disk may stand in for a lost one, which is a matter for "partd replace-drive".
func (c *settingsChange) valuesWithDisks(before, after verdict) []value {
	dir := after.config.node.DataDir
	if _, found, err := datadir.FindTrace(dir); !found && err == nil && !before.hasCluster && datadir.LacksIdentity(dir) {
		return after.values
	}
	return slices.DeleteFunc(slices.Clone(after.values), func(v value) bool { return c.editOf(v) < 0 })
}

// describe says what an edit did to the entries that it replaced.
func (e edit) describe(replaced []entry) string {
	shown := func(name, text string) string {
		s, known := settingNamed(name) // an unknown key may be a misspelled secret
		return terminal.Line(value{setting: setting{secret: !known || s.secret && name == s.key}, text: text}.shown())
	}
	var was []string
	for _, en := range replaced {
		text := shown(en.key.Value, en.text())
		if en.key.Value != e.name {
			text = terminal.Line(en.key.Value) + ": " + text
		}
		was = append(was, text)
	}
	now := terminal.Line(e.name) + ": " + shown(e.name, strings.Join(e.values, ","))
	switch {
	case e.values == nil && was == nil:
		return e.name + " is not set"
	case e.values == nil:
		now = terminal.Line(e.name) + " removed"
	case was == nil:
		return now + " (was not set)"
	case len(replaced) == 1 && e.isIn(replaced[0]):
		return now + " (unchanged)"
	}
	return now + " (was " + strings.Join(was, " and ") + ")"
}

// verdict is what "partd config check" would find with some content of the file.
type verdict struct {
	values           []value
	config           serveConfig
	hasCluster       bool // data_dir holds a node
	errors, warnings []string
}

func (c *settingsChange) check(content []byte) (v verdict) {
	file, errFile := fileSource(content, c.path)
	if errors.As(errFile, new(unreadableFile)) {
		return verdict{errors: []string{errFile.Error()}}
	}
	var err, invalid error
	v.values, err = resolveWith(c.flags, c.environ, file)
	v.config, invalid = build(v.values)
	v.hasCluster = v.config.node.DataDir != "" && datadir.HasCluster(v.config.node.DataDir)
	suspicious, _ := v.config.review() // build reports the errors
	warnings, unstartable := checkStartup(v.config.node)
	v.warnings = append(suspicious, warnings...)
	errs := []error{errFile, err, invalid, unstartable}
	// A value that the environment overrides today must be valid too.
	for _, e := range c.edits {
		if s, ok := settingNamed(e.name); ok && e.name == s.key && file.values[s.key] != "" {
			own := value{setting: s, text: file.values[s.key]}
			if err := s.Set(new(serveConfig), own.canonicalWord()); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", s.key, err))
			}
		}
	}
	if err := errors.Join(errs...); err != nil {
		for line := range strings.SplitSeq(err.Error(), "\n") {
			if !slices.Contains(v.errors, line) {
				v.errors = append(v.errors, line)
			}
		}
	}
	return v
}

var lineNumber = regexp.MustCompile(`^.*line \d+: `)

// notIn returns the messages that are not among the old ones, whatever line they are about.
func notIn(messages, old []string) []string {
	return slices.DeleteFunc(slices.Clone(messages), func(message string) bool {
		return slices.ContainsFunc(old, func(o string) bool {
			return lineNumber.ReplaceAllString(o, "") == lineNumber.ReplaceAllString(message, "")
		})
	})
}

// editOf returns the index of the edit that changes a value, or -1.
func (c *settingsChange) editOf(v value) int {
	return slices.IndexFunc(c.edits, func(e edit) bool { return slices.Contains(e.replaces, v.key) })
}

// obstacles lists why the node would not start, or would lack a drive or its keys, after a valid change.
func (c *settingsChange) obstacles(before, after verdict) (found []string) {
	for _, v := range after.values {
		if c.service != nil && c.editOf(v) >= 0 {
			found = slices.Concat(found, c.service.accessProblems(v), c.service.portProblems(v, firstUnprivilegedPort()))
		}
	}
	if was := before.config.node; before.hasCluster {
		kept, _ := datadir.LoadSecrets(was.DataDir) // without them, only the settings are compared
		if dropsAllKeys(cmp.Or(was.SealingKeys, kept.SealingKeys), cmp.Or(after.config.node.SealingKeys, kept.SealingKeys)) {
			found = append(found, "sealing_keys: the new list has none of the current keys, so encrypted objects and access keys would be unreadable; "+
				"list both the old and the new key, as in docs/guides/encryption.md")
		}
		if now := after.config.node; dropsAllKeys(was.PrimarySealingKey, now.PrimarySealingKey+","+cmp.Or(now.SealingKeys, kept.SealingKeys)) {
			found = append(found, "primary_sealing_key: what the current key has encrypted would be unreadable; add that key to sealing_keys first")
		}
	}
	return found
}

// dropsAllKeys reports whether the old value of sealing_keys has valid keys, and the new one has none of them.
func dropsAllKeys(old, now string) bool {
	valid := slices.DeleteFunc(sealing.SplitKeys(old), func(key string) bool {
		_, err := sealing.ParseRing(key)
		return err != nil
	})
	return len(valid) > 0 && !slices.ContainsFunc(valid, func(key string) bool { return strings.Contains(now, key) })
}

// cautions lists why a valid change may not do what the operator expects.
func (c *settingsChange) cautions(before, after verdict) (warnings []string) {
	if c.service != nil && c.service.unreadable != nil {
		warnings = append(warnings, c.service.unreadable.Error())
	}
	for _, v := range after.values {
		i := c.editOf(v)
		if i < 0 {
			continue
		}
		whose := "this shell"
		if c.service != nil {
			whose = "the service"
		}
		warnings = append(warnings, addressCautions(v, before.values)...)
		if err := c.edits[i].judgeProxies(); err != nil {
			warnings = append(warnings, v.key+": "+err.Error())
		}
		if advice := clustersettings.CreationAdvice(v.key); advice != "" && after.hasCluster && c.edits[i].values != nil {
			warnings = append(warnings, v.key+": "+advice)
		}
		if v.cluster && v.origin == clustersettings.SourceFile && after.hasCluster {
			warnings = append(warnings, v.key+`: this node will ignore the cluster's value; "partctl config set" changes all nodes`)
		}
		switch {
		case strings.HasPrefix(v.origin, "environment"):
			warnings = append(warnings, fmt.Sprintf("%s: the environment of %s sets this too (%s), and overrides the file", v.key, whose, envName(v.key)))
		case strings.HasPrefix(v.origin, "flag"):
			warnings = append(warnings, fmt.Sprintf("%s: a flag in ExecStart of the service overrides the file", v.key))
		}
		if info, err := os.Stat(c.path); err == nil && info.Mode()&0o004 != 0 && v.secret && c.edits[i].name == v.key && c.edits[i].values != nil {
			warnings = append(warnings, fmt.Sprintf("%s: every account can read this secret; run: chmod o-r %s", v.key, terminal.Word(c.path)))
		}
	}
	was, now := before.config.node, after.config.node
	if before.hasCluster && !after.hasCluster {
		warnings = append(warnings, fmt.Sprintf("data_dir: the node's data is in %s; stop the node and move the data, or it starts as a new, empty node", was.DataDir))
	}
	for _, dir := range was.StoreDirs {
		if !slices.Contains(datadir.DriveDirs(now.DataDir, now.StoreDirs), dir) {
			warnings = append(warnings, fmt.Sprintf("store_dirs: %s is no longer listed, so the node will run without that drive; to add a drive, give the whole list", dir))
		}
	}
	return warnings
}
