package nextboot

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

// Settings returns the items of a setting of a service.
type Settings func(key string) []string

// mode returns a setting that has one value, with "yes" for every spelling of true.
func (settings Settings) mode(key string) string {
	words := settings(key)
	if len(words) == 0 {
		return ""
	}
	last := strings.ToLower(words[len(words)-1])
	if slices.Contains([]string{"1", "y", "t", "true", "on"}, last) {
		return "yes"
	}
	return last
}

// Restriction says how a sandbox keeps a service from writing to a path. It is zero if the service can write there.
type Restriction struct {
	Setting string // such as ProtectSystem
	Hidden  bool   // the service cannot read the path either
}

// RestrictionOf evaluates the sandbox of a service on this machine.
func RestrictionOf(settings Settings, name string) Restriction {
	return thisMachine().restriction(settings, absolute(name))
}

// rule applies a restriction to directories, or lifts it.
type rule struct {
	Restriction
	dirs []string
}

// sandboxRules returns the rules in order of precedence.
func sandboxRules(settings Settings) []rule {
	homes := []string{"/home", "/root", "/run/user"}
	temporary := []string{"/tmp", "/var/tmp"}
	system := map[string][]string{"yes": {"/usr", "/boot", "/efi"}, "full": {"/usr", "/boot", "/efi", "/etc"}, "strict": {"/"}}
	writable := append([]string{"/dev"}, settings("ReadWritePaths")...)
	for key, base := range map[string]string{"State": "/var/lib", "Logs": "/var/log", "Cache": "/var/cache", "Runtime": "/run"} {
		for _, name := range settings(key + "Directory") {
			writable = append(writable, path.Join(base, name))
		}
	}
	return []rule{
		{Restriction{"InaccessiblePaths", true}, settings("InaccessiblePaths")},
		{Restriction{"ProtectHome", true}, map[string][]string{"yes": homes, "tmpfs": homes}[settings.mode("ProtectHome")]},
		{Restriction{"PrivateTmp", true}, map[string][]string{"yes": temporary, "disconnected": temporary}[settings.mode("PrivateTmp")]},
		{Restriction{"ReadOnlyPaths", false}, settings("ReadOnlyPaths")},
		{Restriction{"ProtectHome", false}, map[string][]string{"read-only": homes}[settings.mode("ProtectHome")]},
		{Restriction{}, writable},
		{Restriction{"ProtectSystem", false}, system[settings.mode("ProtectSystem")]},
		{Restriction{}, homes}, // ProtectSystem leaves them to ProtectHome
	}
}

// restriction applies the rule with the deepest directory. No rule reveals what is below a hidden directory.
func (m machine) restriction(settings Settings, name string) (found Restriction) {
	resolved := m.resolve(name)
	if isBound(settings, resolved) {
		return found
	}
	depth := 0
	for _, r := range sandboxRules(settings) {
		for _, dir := range r.dirs {
			dir = m.resolve(barePath(dir))
			if r.Hidden && (vfs.Within(name, dir) || vfs.Within(resolved, dir)) {
				return r.Restriction
			}
			if vfs.Within(resolved, dir) && len(dir) > depth {
				found, depth = r.Restriction, len(dir)
			}
		}
	}
	return found
}

// isBound reports whether the unit mounts something writable at or above dir.
func isBound(settings Settings, dir string) bool {
	return slices.ContainsFunc(settings("BindPaths"), func(bind string) bool {
		fields := strings.Split(bind, ":") // the source, and optionally the destination and options
		return vfs.Within(dir, barePath(fields[min(1, len(fields)-1)]))
	})
}

// remedy says what to change, and returns the lines for the section [Service], if any will do.
func (m machine) remedy(r Restriction, dir string) (change string, lines []string) {
	if v := m.volumeOf(dir); !r.Hidden && !v.ofSystem() {
		dir = v.point // a rule for a directory below it would keep the disk mounted in the sandbox after umount
	}
	allow := "ReadWritePaths=" + unitWord("-"+dir)
	switch r.Setting {
	case "PrivateTmp":
		return "mount the drive below /mnt instead", nil
	case "InaccessiblePaths", "ReadOnlyPaths":
		return "remove the directory from " + r.Setting + "= in the unit", nil
	}
	if r.Hidden {
		return "", []string{"ProtectHome=read-only", allow}
	}
	return "", []string{allow}
}

func (s Service) checkSandbox(u unit, dir string) []Problem {
	r := s.restriction(u.words, dir)
	if r.Setting == "" {
		return nil
	}
	effect := "read-only whenever the service starts"
	if r.Hidden {
		effect = "invisible to the node"
	}
	p := Problem{
		Blocking: u.unreadable == "",
		Found:    fmt.Sprintf("the systemd sandbox of %s.service (%s) makes %s %s", s.Name, r.Setting, terminal.Word(dir), effect),
	}
	if !p.Blocking {
		p.Found += ", unless " + terminal.Word(u.unreadable) + ", which cannot be read, allows it"
	}
	if p.Fix, p.Lines = s.remedy(r, s.resolve(dir)); p.Lines != nil {
		p.Fix = fmt.Sprintf(`add these lines with "systemctl edit %s", and run "systemctl restart %[1]s"`, s.Name)
		p.Lines = slices.Insert(p.Lines, 0, "[Service]")
	}
	return []Problem{p}
}

// Confinement says why the running service cannot write to a directory. A restart must follow the change.
type Confinement struct {
	Hidden bool
	Lines  []string // to add to the section [Service]
	Change string   // what to do if there are no Lines; "" if the unit's files already allow the directory
}

// Confines reports whether the sandbox, and not the disk, keeps this process from writing to dir now. Only the
// service itself can call it. It may block if a drive hangs.
func (s Service) Confines(dir string) (c Confinement, confined bool) {
	if s.Name == "" {
		return c, false
	}
	u, _ := s.load()
	r := s.restriction(u.words, absolute(dir))
	dir = s.resolve(absolute(dir))
	mounts := s.mounts()
	top := mounts.top(dir)
	if r.Setting != "" {
		c.Hidden = r.Hidden
		c.Change, c.Lines = s.remedy(r, dir)
		return c, r.Hidden || top.readOnlyView()
	}
	// The files may be newer than the sandbox. A read-only bind mount looks the same, but not in a writable directory.
	inSandbox := Settings(u.words).mode("ProtectSystem") == "strict" && mounts.top(path.Dir(top.point)).readOnlyView()
	return c, inSandbox && top.readOnlyView() && !s.volumeOf(dir).entry.readOnly()
}
