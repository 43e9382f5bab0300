package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/terminal"
)

// usedPath is a file or directory that a setting names.
type usedPath struct {
	key, path string
	write     bool
	file      string // the file in path, if the setting names that instead of the directory
}

// usedPaths returns what the node opens because of a value.
func (v value) usedPaths() (used []usedPath) {
	switch {
	case v.file != "":
		return []usedPath{{key: v.key + fileSuffix, path: v.file}}
	case v.text == "" || v.text == "off" || v.text == "-":
	case v.key == "store_dirs":
		for _, dir := range settingtype.Items(v.text) {
			used = append(used, usedPath{key: v.key, path: dir, write: true})
		}
	case v.key == "access_log_path": // rotation creates files beside it
		return []usedPath{{key: v.key, path: filepath.Dir(v.text), write: true, file: filepath.Base(v.text)}}
	case v.kind == "path":
		return []usedPath{{key: v.key, path: v.text, write: strings.HasSuffix(v.key, "_dir")}}
	}
	return used
}

// accessProblems lists the files and directories of a value that the service could not use.
func (s *service) accessProblems(v value) (problems []string) {
	for _, u := range v.usedPaths() {
		_, isNew := s.account.newDiskAt(u) // the command gives it to the service
		hidden, denied := s.sandboxProblem(u.path, u.write), s.isDenied(u) && !isNew
		if (denied || hidden != "" && u.file != "") && u.mayBeShared() {
			problems = append(problems, fmt.Sprintf("%s: the service cannot write to %s, which other programs may use; %s", u.key, u.path, s.dedicatedDirectory(u)))
			continue
		}
		if hidden != "" {
			problems = append(problems, fmt.Sprintf("%s: %s: %s", u.key, u.path, hidden))
		}
		if denied {
			verb, fix := "read", fmt.Sprintf("chgrp %d %s && chmod g+r %[2]s", s.account.gid, terminal.Word(u.path))
			if u.write {
				verb, fix = "write to", s.installCommand(u.path)
			}
			problems = append(problems, fmt.Sprintf("%s: the service's user %s cannot %s %s; check the directories above it, and run: %s", u.key, s.account.name, verb, u.path, fix))
		}
	}
	return problems
}

// isDenied reports whether file permissions keep the service's user from using a path.
func (s *service) isDenied(u usedPath) bool {
	if os.Geteuid() != 0 && os.Geteuid() != s.account.uid {
		return false // this account's permissions say nothing about the service's
	}
	at, mode := u.path, uint32(unix.R_OK)
	if u.write {
		if s.creates(u.path) {
			return false
		}
		for mode = unix.W_OK | unix.X_OK; !exists(at) && at != filepath.Dir(at); { // the node creates it
			at = filepath.Dir(at)
		}
	}
	return errors.Is(s.account.do(func() error { return unix.Faccessat(unix.AT_FDCWD, at, mode, unix.AT_EACCESS) }), fs.ErrPermission)
}

// mayBeShared reports whether u is an existing directory that must not be given to the service.
func (u usedPath) mayBeShared() bool {
	if !u.write || !exists(u.path) || filepath.Base(u.path) == systemd.Unit {
		return false
	}
	if u.file != "" || filepath.Dir(filepath.Clean(u.path)) == "/" { // /srv and /mnt are often empty
		return true
	}
	entries, err := os.ReadDir(u.path)
	return err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" })
}

// dedicatedDirectory says what to use instead of a directory that may be shared.
func (s *service) dedicatedDirectory(u usedPath) string {
	dir := filepath.Join(u.path, systemd.Unit)
	if logs := s.words("LogsDirectory"); u.file != "" && len(logs) > 0 { // systemd creates it
		return "use a dedicated directory: partd config set " + u.key + " " + terminal.Word(filepath.Join("/var/log", logs[0], u.file))
	}
	advice := fmt.Sprintf("use a dedicated directory such as %s (create it with: %s)", terminal.Word(dir), s.installCommand(dir))
	if u.file == "" {
		advice += ". If the directory already holds this node's data, keep it, and make " + s.account.name + " the owner of that data"
	}
	if problem := s.sandboxProblem(dir, true); problem != "" {
		advice += ". Also, " + problem
	}
	return advice
}

func (s *service) installCommand(dir string) string {
	return fmt.Sprintf("install -d -o %s -g %d %s", s.account.name, s.account.gid, terminal.Word(dir))
}
