package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/datadir"
)

// suspicion describes a value that is probably not what the operator meant. Earlier releases
// accepted it, so it keeps its meaning on an existing node, which logs a warning.
type suspicion struct {
	message string
	refuse  refusal
}

// refusal says where a suspicious value is an error instead of a warning.
type refusal int

const (
	refuseNever      refusal = iota
	refuseNewNode            // the data directory has no node yet
	refuseNewCluster         // and the node bootstraps; a node that joins must match the others
)

func (v *value) suspect(refuse refusal, format string, args ...any) {
	v.suspicions = append(v.suspicions, suspicion{v.key + ": " + fmt.Sprintf(format, args...), refuse})
}

// review sorts the suspicions into warnings and errors.
func (c serveConfig) review() (warnings []string, err error) {
	newNode := datadir.LacksIdentity(c.node.DataDir)
	newCluster := bootstraps(c.node)
	var errs []error
	for _, s := range c.suspicions {
		if s.refuse == refuseNewNode && newNode || s.refuse == refuseNewCluster && newCluster {
			errs = append(errs, errors.New(s.message))
		} else {
			warnings = append(warnings, s.message)
		}
	}
	return warnings, errors.Join(errs...)
}

// interpret rewrites the text of a value to the form that its field takes, and records what is
// suspicious about it.
func (v *value) interpret(home string) (err error) {
	if v.text == "" {
		return nil
	}
	v.text = v.canonicalWord()
	v.checkLiteral()
	v.checkMeaning()
	switch v.kind {
	case "path", "path or -":
		v.text, err = v.expandHome(v.text, home)
	case "list of paths":
		paths := settingtype.Items(v.text)
		for i := 0; i < len(paths) && err == nil; i++ {
			paths[i], err = v.expandHome(paths[i], home)
		}
		v.text = strings.Join(paths, ",")
	}
	if err == nil && v.key == "data_dir" {
		return checkDataDirIsLocal(v.text)
	}
	return err
}

// checkDataDirIsLocal lets an existing node keep its directory, whatever that is called.
func checkDataDirIsLocal(dir string) error {
	if isRemote(dir) && !exists(dir) {
		return fmt.Errorf("data_dir: %w", cliflag.ErrNotLocal)
	}
	return nil
}

func (v *value) expandHome(path, home string) (string, error) {
	expanded, warning, err := cliflag.ExpandHome(path, home)
	if err != nil {
		return path, fmt.Errorf("%s: %w", v.key, err)
	}
	if warning != "" {
		v.suspect(refuseNever, "%s", warning)
	}
	return expanded, nil
}

// canonicalWord returns the choice of the setting's kind, such as "auto, on or off", that the
// text stands for: the same word in another letter case, or a boolean.
func (v value) canonicalWord() string {
	choices := settingtype.Items(strings.Replace(v.kind, " or ", ",", 1))
	if len(choices) < 2 || choices[0] == "path" {
		return v.text
	}
	candidates := []string{strings.ToLower(strings.TrimSpace(v.text))}
	switch on, err := units.ParseBool(v.text); {
	case candidates[0] == "warning":
		candidates = []string{"warn"}
	case err != nil:
	case !on:
		candidates = []string{"off", "false"}
	case slices.Contains(choices, "off") || slices.Contains(choices, "false"):
		candidates = []string{"on", "true", "all", "auto"}
	}
	for _, word := range candidates {
		if slices.Contains(choices, word) {
			return word
		}
	}
	return v.text
}

// variable matches ${NAME}, ${NAME:-default} and $(NAME) anywhere, and $NAME as a whole word.
var variable = regexp.MustCompile(`\$\{[A-Za-z_][\w:]*([-?+=][^}]*)?\}|\$\([A-Z_][A-Z0-9_]*\)|(^|[/,])\$[A-Z_][A-Z0-9_]*($|[/,:])`)

// checkLiteral finds syntax that a shell or a template should have removed. The messages do not
// quote the value, which may be a secret.
func (v *value) checkLiteral() {
	if variable.MatchString(v.text) {
		refuse := refuseNewNode
		if v.fromFile { // the way to give a secret that really looks like this
			refuse = refuseNever
		} else if v.secret || v.key == "access_key_id" {
			refuse = refuseNewCluster
		}
		v.suspect(refuse, "the value has a variable such as ${NAME}, which partd does not expand; write the value itself, or set %s to it", envName(v.key))
	}
	if !v.secret && !slices.Contains([]string{"text", "path", "path or -", "host"}, v.kind) || v.key == "sealing_keys" {
		return // these are parsed, so stray characters are dropped or refused
	}
	switch text := strings.TrimSpace(v.text); {
	case text != v.text:
		v.suspect(refuseNever, "the value begins or ends with white space or a line break, which is used as part of it")
	case strings.ContainsAny(text, "\r\n"):
		v.suspect(refuseNever, "the value has several lines, which are all used as part of it")
	case len(text) > 1 && strings.ContainsAny(text[:1], `"'`) && text[0] == text[len(text)-1]:
		v.suspect(refuseNever, "the value is in quotes, which are used as part of it")
	case v.fromFile && strings.HasPrefix(text, envPrefix):
		v.suspect(refuseNever, "the file begins with a variable name, which is used as part of the secret")
	}
}

// checkMeaning finds values that are valid, but rarely mean what they seem to.
func (v *value) checkMeaning() {
	_, notNumber := strconv.ParseInt(strings.TrimSpace(v.text), 10, 64)
	on, notBool := pathAsBool(v.text)
	switch {
	case v.key == "backup_dir" && v.text == "off":
	case v.key == "backup_dir" && notBool == nil && !on && !exists(v.text):
		v.text = "off"
	case strings.Contains(v.kind, "path") && slices.ContainsFunc(settingtype.Items(v.text), isRemote):
		v.suspect(refuseNewNode, "%v", cliflag.ErrNotLocal)
	case strings.HasPrefix(v.kind, "path") && notBool == nil && notNumber != nil,
		v.key == "access_log_path" && (v.text == "stdout" || v.text == "stderr"):
		v.suspect(refuseNewNode, "%q is read as a file name; the setting takes a %s (write ./%[1]s if you mean that name)", v.text, v.kind)
	case v.key == "advertise" && hasPort(v.text):
		v.suspect(refuseNever, "%q is not a host name or IP address; leave out the scheme and the port", v.text)
	case v.key == "seeds":
		for _, seed := range settingtype.Items(v.text) {
			if !hasPort(seed) || strings.ContainsAny(seed, " ;/") {
				v.suspect(refuseNever, "%q cannot be joined; write host:port, such as node1:7072, with commas between seeds", seed)
			}
		}
	case v.kind == "list of domains" || v.kind == "list of hosts":
		for _, name := range settingtype.Items(v.text) {
			if strings.ContainsAny(name, " \n;/\"'") {
				v.suspect(refuseNever, "%q matches no host; write names without a scheme, path or quotes, with commas between them", name)
			}
		}
	}
}

// pathAsBool is units.ParseBool for a text that may be a path. The letters y and n are file names there.
func pathAsBool(text string) (bool, error) {
	if letter := strings.ToLower(strings.TrimSpace(text)); letter == "y" || letter == "n" {
		return false, strconv.ErrSyntax
	}
	return units.ParseBool(text)
}

func hasPort(address string) bool {
	_, _, err := net.SplitHostPort(address)
	return err == nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func isRemote(path string) bool { return cliflag.CheckLocal(path) != nil }
