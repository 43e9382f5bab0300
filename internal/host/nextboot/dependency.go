package nextboot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

const packagedDataDir = "/var/lib/partstore/data"

// lists reports whether one of the dependencies names the unit of a mount point, or a path on it. systemd follows no links there.
func (u unit) lists(point string, keys ...string) bool {
	names := func(word string) bool { return word == mountUnitName(point)+".mount" || vfs.Within(word, point) }
	return slices.ContainsFunc(keys, func(key string) bool { return slices.ContainsFunc(u.words(key), names) })
}

// starts reports whether starting the service mounts a volume.
func (u unit) starts(point string) bool {
	return u.lists(point, "RequiresMountsFor", "WantsMountsFor", "Requires", "BindsTo", "Wants")
}

// checkWaits checks that the service waits for the volume of the data directory. With nofail, nothing else makes it wait.
func (s Service) checkWaits(u unit, v volume) []Problem {
	ordered := u.lists(v.point, "RequiresMountsFor", "After") || v.entry.has("x-systemd.before="+s.Name+".service")
	mountedByZFS := v.now.kind == "zfs" && v.file == "" // before any service starts
	if ordered || mountedByZFS || v.automounted || v.ofSystem() {
		return nil
	}
	return []Problem{{
		Found: s.Name + ".service does not wait for " + terminal.Word(v.point) + ", which holds the data directory",
		Fix:   `add these lines with "systemctl edit ` + s.Name + `"`,
		Lines: []string{"[Unit]", "RequiresMountsFor=" + unitWord(v.point)},
	}}
}

// checkIndependent checks that the service starts without a drive that holds only chunks.
func (s Service) checkIndependent(u unit, v volume, d Directory) (problems []Problem) {
	dataDir := s.resolve(absolute(cmp.Or(d.DataDir, packagedDataDir)))
	point := v.point
	if v.ofSystem() { // the drive may be unmounted
		point = s.resolve(d.Path)
	}
	if vfs.Within(dataDir, point) || vfs.Within(point, dataDir) {
		return nil
	}
	effect := " can keep the whole node down if the drive at " + terminal.Word(point) + " is dead"
	for _, a := range u.assignments {
		rest, depends := s.withoutDrive(a, point)
		if !depends {
			continue
		}
		p := Problem{Found: fmt.Sprintf("the line %s in %s%s", terminal.Line(a.String()), terminal.Word(a.file), effect)}
		p.Fix = `delete that line, and run "systemctl daemon-reload"`
		if rest.value != "" {
			p.Fix = `replace it with this line, and run "systemctl daemon-reload"`
			p.Lines = []string{rest.String()}
		}
		problems = append(problems, p)
	}
	if option := "x-systemd.required-by=" + s.Name + ".service"; v.entry.has(option) {
		problems = append(problems, Problem{Found: option + " in /etc/fstab" + effect, Fix: "delete that option"})
	}
	return problems
}

// withoutDrive reports whether an assignment makes the service depend on a mount point, and returns one that does not.
func (m machine) withoutDrive(a assignment, point string) (_ assignment, depends bool) {
	var kept []string
	for _, word := range a.words() {
		onDrive := func() bool { return strings.HasPrefix(word, "/") && vfs.Within(m.resolve(word), point) }
		switch {
		case a.key == "ReadWritePaths" && onDrive():
			kept = append(kept, unitWord("-"+word))
			depends = true
		case (a.key == "RequiresMountsFor" || conditionKind(a.key) != "") && onDrive():
			depends = true
		case !slices.Contains([]string{"Requires", "Requisite", "BindsTo"}, a.key):
			kept = append(kept, unitWord(word))
		case word == mountUnitName(point)+".mount":
			depends = true
		default:
			kept = append(kept, word)
		}
	}
	a.value = strings.Join(kept, " ")
	return a, depends
}
