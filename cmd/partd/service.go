package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/vfs"
)

// service is the systemd unit that runs "partd serve" on this machine.
type service struct {
	properties map[string]string // from "systemctl show"
	flags      *pflag.FlagSet    // of its command line
	environ    []string
	unreadable error // an EnvironmentFile that environ lacks
	account    account
}

// findService returns nil if systemd is not running, or has no such unit.
func findService(ctx context.Context) *service { return parseService(systemd.Show(ctx)) }

var (
	serveCommand = regexp.MustCompile(`argv\[\]=\S+ serve(.*?) ;`)
	assignment   = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)
)

func parseService(shown string) *service {
	s := &service{properties: map[string]string{}, flags: pflag.NewFlagSet("", pflag.ContinueOnError)}
	var fromFiles []string
	for line := range strings.Lines(shown) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), "=")
		if s.properties[name] = text; name == "EnvironmentFiles" {
			path, _, _ := strings.Cut(text, " (ignore_errors=")
			paths := []string{path}
			if matches, _ := filepath.Glob(path); len(matches) > 0 { // systemd allows wildcards
				paths = matches
			}
			for _, path := range paths {
				environ, err := readEnvironmentFile(path)
				fromFiles, s.unreadable = append(fromFiles, environ...), cmp.Or(s.unreadable, err)
			}
		}
	}
	s.environ = append(s.words("Environment"), fromFiles...)
	addSettingFlags(s.flags)
	command := serveCommand.FindStringSubmatch(s.properties["ExecStart"])
	if command == nil || s.flags.Parse(strings.Fields(command[1])) != nil {
		return nil
	}
	var err error
	if s.account, err = lookupAccount(cmp.Or(s.properties["User"], "0"), append(s.words("Group"), s.words("SupplementaryGroups")...)...); err != nil {
		return nil
	}
	return s
}

// words splits a property that is a list. systemd quotes the items that need it.
func (s *service) words(property string) []string {
	words := assignment.FindAllString(s.properties[property], -1)
	for i, word := range words {
		if len(word) > 1 && word[0] == '"' {
			words[i] = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`", `\n`, "\n").Replace(word[1 : len(word)-1])
		}
	}
	return words
}

// readEnvironmentFile returns the variables that are on one line each.
func readEnvironmentFile(path string) (environ []string, _ error) {
	b, err := textfile.ReadBytes(path, textfile.MaxMiB)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the file may be optional
		return nil, fmt.Errorf("cannot read the service's EnvironmentFile, which may override the settings file; run the command as root: %w", err)
	}
	for line := range strings.Lines(string(b)) {
		if name, text, ok := strings.Cut(line, "="); ok {
			environ = append(environ, strings.TrimSpace(name)+"="+strings.Trim(strings.TrimSpace(text), `"'`))
		}
	}
	return environ, nil
}

// reads reports whether there is a service, and path is its settings file.
func (s *service) reads(path string) bool {
	return s != nil && vfs.SameFile(settingsPath(s.flags, s.environ), path)
}

// stopped is false for a service that is about to be restarted.
func (s *service) stopped() bool {
	return s.properties["ActiveState"] == "inactive" || s.properties["ActiveState"] == "failed"
}

// sandboxProblem says why the unit keeps the service from using path, or returns "".
func (s *service) sandboxProblem(path string, write bool) string {
	switch r := nextboot.RestrictionOf(s.words, path); {
	case s.properties["BindPaths"]+s.properties["BindReadOnlyPaths"] != "": // the service sees other paths than this process
	case r.Setting == "" || !write && !r.Hidden:
	case r.Setting == "ProtectHome" && r.Hidden:
		return "the unit hides home directories from the service (ProtectHome); use another directory"
	case r.Setting == "PrivateTmp":
		return "the service has its own temporary directories, which are emptied when it stops (PrivateTmp); use another directory"
	case r.Setting == "InaccessiblePaths" || r.Setting == "ReadOnlyPaths":
		return "the unit lists it in " + r.Setting + "=; use another directory"
	default:
		return `the unit does not let the service write there; run "systemctl edit ` + systemd.Unit +
			`" and add the directory to ReadWritePaths= under [Service], with "-" before its path`
	}
	return ""
}

// creates reports whether path is in a directory that systemd has yet to create for the service.
func (s *service) creates(path string) bool {
	for base, property := range map[string]string{"/var/lib": "StateDirectory", "/var/log": "LogsDirectory"} {
		for _, name := range s.words(property) {
			if dir := filepath.Join(base, name); vfs.Within(path, dir) && !exists(dir) {
				return true
			}
		}
	}
	return false
}
