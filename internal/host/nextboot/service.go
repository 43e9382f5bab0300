package nextboot

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/host/systemd"
)

// Service is the systemd service of a node. The zero value stands for a node that systemd does not run, and finds no problems.
type Service struct {
	Name string // without ".service"
	machine
}

// Named returns a service of the machine whose root directory is root. The name may be empty.
func Named(root fs.FS, name string) Service { return Service{name, machine{root}} }

// Find returns the service that runs partd with one of the paths, each of which is a settings file or a data directory.
func Find(root fs.FS, paths ...string) Service {
	for _, s := range (machine{root}).services() {
		if slices.ContainsFunc(paths, s.uses) {
			return s
		}
	}
	return Service{}
}

// installed prefers a service that starts at boot, because the package's unit is unused where MinIO's unit runs partd.
func (m machine) installed() Service {
	services := m.services()
	if len(services) == 0 {
		return Service{}
	}
	enabled := slices.IndexFunc(services, func(s Service) bool { return m.enabled(s.Name + ".service") })
	return services[max(0, enabled)]
}

// Substitute returns the name of the service that runs partd at boot if s does not, or "".
func (s Service) Substitute() string {
	if s.Name == "" || s.enabled(s.Name+".service") {
		return ""
	}
	if other := s.installed(); s.enabled(other.Name + ".service") {
		return other.Name
	}
	return ""
}

// services returns the services that run a node.
func (m machine) services() (services []Service) {
	if !m.exists("/run/systemd/system") {
		return nil
	}
	for _, file := range append([]string{systemd.Unit, "minio"}, m.glob(localUnits+"/*.service")...) {
		s := Service{strings.TrimSuffix(path.Base(file), ".service"), m}
		if u, found := s.load(); found && (s.Name == systemd.Unit || m.runsNode(u.words("ExecStart"))) {
			services = append(services, s)
		}
	}
	return services
}

func (m machine) runsNode(command []string) bool {
	serves := slices.Contains(command, "serve") || slices.Contains(command, "server")
	return serves && path.Base(m.resolve(command[0])) == "partd"
}

// load reads the unit. A service with a root directory of its own counts as not found, because its paths are not the machine's.
func (s Service) load() (u unit, found bool) {
	u = s.loadUnit(s.Name + ".service")
	return u, u.file != "" && u.value("RootDirectory") == "" && u.value("RootImage") == ""
}

// uses reports whether the service's command line, environment or required mounts name a path.
func (s Service) uses(name string) bool {
	if name == "" {
		return false
	}
	u, _ := s.load()
	words := slices.Concat(u.words("ExecStart"), u.words("Environment"), u.words("RequiresMountsFor"))
	for _, file := range u.words("EnvironmentFile") {
		for _, a := range parseAssignments(file, s.text(barePath(file))) {
			words = append(words, splitWords(a.value)...)
		}
	}
	name = s.resolve(absolute(name))
	return slices.ContainsFunc(words, func(word string) bool {
		if !path.IsAbs(word) {
			_, word, _ = strings.Cut(word, "=")
		}
		return path.IsAbs(word) && s.resolve(word) == name
	})
}
