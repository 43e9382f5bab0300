package nextboot

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode"
)

const localUnits = "/etc/systemd/system"

// unitDirs are the directories of unit files that outlast a reboot, in order of precedence.
var unitDirs = []string{
	localUnits + ".control", localUnits, "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system",
}

// assignment is a line of a unit file.
type assignment struct{ file, key, value string }

func (a assignment) String() string { return a.key + "=" + a.value }

// unit is a unit file with its drop-ins.
type unit struct {
	file        string       // "" if there is no such unit
	assignments []assignment // those that are in effect
	unreadable  string       // a file whose assignments are missing
}

func (m machine) loadUnit(name string) (u unit) {
	i := slices.IndexFunc(unitDirs, func(dir string) bool { return m.exists(dir + "/" + name) })
	if i < 0 {
		return u
	}
	u.file = unitDirs[i] + "/" + name
	for _, file := range append([]string{u.file}, m.dropIns(name)...) {
		text, err := m.read(file)
		if err != nil {
			u.unreadable = file
		}
		for _, a := range parseAssignments(file, text) {
			u.apply(a)
		}
	}
	return u
}

// dropIns returns the drop-ins of a unit in the order in which they apply, and the directories that cannot be listed.
func (m machine) dropIns(name string) (files []string) {
	byName := map[string]string{}
	for _, dir := range slices.Backward(dropInDirs(name)) {
		entries, err := fs.ReadDir(m.root, relative(dir))
		if errors.Is(err, fs.ErrPermission) {
			files = append(files, dir)
		}
		for _, e := range entries {
			if path.Ext(e.Name()) == ".conf" && !strings.HasPrefix(e.Name(), ".") {
				byName[e.Name()] = dir + "/" + e.Name()
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[name])
	}
	return files
}

// dropInDirs returns the directories of a unit's drop-ins, in order of precedence.
func dropInDirs(name string) (dirs []string) {
	kind := path.Ext(name)[1:]
	for _, dir := range append(slices.Clone(unitDirs), "/run/systemd/generator") {
		dirs = append(dirs, dir+"/"+name+".d")
		for i := len(name) - 1; i > 0; i-- {
			if name[i] == '-' {
				dirs = append(dirs, dir+"/"+name[:i+1]+"."+kind+".d")
			}
		}
	}
	for _, dir := range append(slices.Clone(unitDirs), "/run/systemd/system") { // LXC relaxes all sandboxes there at every boot
		dirs = append(dirs, dir+"/"+kind+".d")
	}
	return dirs
}

// parseAssignments omits settings that are in the wrong section, which systemd ignores.
func parseAssignments(file, text string) (assignments []assignment) {
	var section, continued string
	for line := range strings.Lines(text + "\n\n") {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";") {
			continue
		}
		if start, more := strings.CutSuffix(line, `\`); more {
			continued += start + " "
			continue
		}
		line, continued = continued+line, ""
		if strings.HasPrefix(line, "[") {
			section = line
		}
		key, value, isAssignment := strings.Cut(line, "=")
		if key = strings.TrimSpace(key); isAssignment && belongsIn(section, key) {
			assignments = append(assignments, assignment{file, strings.Replace(key, "Directories", "Paths", 1), strings.TrimSpace(value)})
		}
	}
	return assignments
}

func belongsIn(section, key string) bool {
	switch {
	case key == strings.ToUpper(key): // a variable in an EnvironmentFile
		return true
	case isDependency(key) || conditionKind(key) != "":
		return section == "[Unit]"
	}
	return section == "[Service]" || section == "[Mount]"
}

func isDependency(key string) bool {
	return slices.Contains([]string{"RequiresMountsFor", "WantsMountsFor", "Requires", "Requisite", "BindsTo", "Wants", "After"}, key)
}

// conditionKind returns "Assert", "Condition" or "".
func conditionKind(key string) string {
	for _, kind := range []string{"Assert", "Condition"} {
		if strings.HasPrefix(key, kind) {
			return kind
		}
	}
	return ""
}

// apply adds an assignment. An empty one resets its setting, or all assertions or conditions, but never a dependency.
func (u *unit) apply(a assignment) {
	switch kind := conditionKind(a.key); {
	case a.value != "":
		u.assignments = append(u.assignments, a)
	case !isDependency(a.key):
		u.assignments = slices.DeleteFunc(u.assignments, func(old assignment) bool {
			return old.key == a.key || kind != "" && conditionKind(old.key) == kind
		})
	}
}

// value returns a setting that is not a list.
func (u unit) value(key string) string {
	for _, a := range slices.Backward(u.assignments) {
		if a.key == key {
			return a.value
		}
	}
	return ""
}

// words returns the items of all assignments of a setting.
func (u unit) words(key string) (words []string) {
	for _, a := range u.assignments {
		if a.key == key {
			words = append(words, a.words()...)
		}
	}
	return words
}

func (a assignment) words() []string {
	value := strings.NewReplacer("%%", "%", "%S", "/var/lib", "%L", "/var/log", "%C", "/var/cache", "%t", "/run").Replace(a.value)
	switch {
	case conditionKind(a.key) != "":
		return []string{value}
	case isDependency(a.key) && !strings.HasSuffix(a.key, "MountsFor"): // the names of units keep their backslashes
		return strings.Fields(value)
	}
	return splitWords(value)
}

// splitWords splits at spaces that are neither quoted nor escaped.
func splitWords(text string) (words []string) {
	var word []rune
	var quote rune
	escaped := false
	for _, r := range text + " " {
		switch {
		case escaped:
			word, escaped = append(word, r), false
		case r == '\\':
			escaped = true
		case r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote != 0 || r != ' ' && r != '\t':
			word = append(word, r)
		case len(word) > 0:
			words, word = append(words, string(word)), nil
		}
	}
	return words
}

// unitWord writes text as an item of a list in a unit file.
func unitWord(text string) string {
	text = strings.NewReplacer("%", "%%", `\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(text)
	if strings.ContainsAny(text, " \t'\\") {
		return `"` + text + `"`
	}
	return text
}

// barePath removes the prefixes that a path can have in a unit file.
func barePath(word string) string { return path.Clean(strings.TrimLeft(word, "-+")) }

// mountUnitName returns the name of the unit of a mount point, without ".mount".
func mountUnitName(point string) string {
	var name strings.Builder
	for i, c := range []byte(relative(point)) {
		alphanumeric := c < unicode.MaxASCII && unicode.In(rune(c), unicode.Letter, unicode.Digit)
		switch {
		case c == '/':
			name.WriteByte('-')
		case alphanumeric || c == '_' || c == ':' || c == '.' && i > 0:
			name.WriteByte(c)
		default:
			fmt.Fprintf(&name, `\x%02x`, c)
		}
	}
	return name.String()
}

// enabled reports whether another unit starts the named one.
func (m machine) enabled(name string) bool {
	var dirs []string
	for _, dir := range unitDirs {
		dirs = slices.Concat(dirs, m.glob(dir+"/*.wants"), m.glob(dir+"/*.requires"))
	}
	return slices.ContainsFunc(dirs, func(dir string) bool { return m.exists(dir + "/" + name) })
}
