package mc

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// location is a local path, or a path below an alias.
type location struct {
	*client        // nil for a local path
	name    string // of the alias
	path    string // below an alias: "", "BUCKET", "BUCKET/" or "BUCKET/KEY"
}

func (l location) isLocal() bool { return l.client == nil }

func (l location) bucket() string {
	bucket, _, _ := strings.Cut(l.path, "/")
	return bucket
}

func (l location) key() string {
	_, key, _ := strings.Cut(l.path, "/")
	return key
}

func (l location) String() string {
	if l.isLocal() {
		return l.path
	}
	return l.name + "/" + l.path
}

// at returns another path of the same alias.
func (l location) at(path string) location {
	l.path = path
	return l
}

// asFolder returns l with a final slash, so that it is not a prefix of its neighbours.
func (l location) asFolder() location {
	if l.path != "" && !strings.HasSuffix(l.path, "/") {
		l.path += "/"
	}
	return l
}

// join returns the location of a relative name in the folder l. It never cleans the name.
func (l location) join(name string) location { return l.at(l.asFolder().path + name) }

// locate reads an operand. It is a local path unless its first element is an alias.
func (s *session) locate(operand string) (location, error) {
	if operand == "" {
		return location{}, errors.New("an argument is empty")
	}
	if strings.Contains(operand, "://") {
		return location{}, errors.New(`a URL is not a path; define an alias for the server with "mc alias set"`)
	}
	name, path, _ := strings.Cut(operand, "/")
	if s.clients[name] == nil {
		a, err := s.findAlias(name)
		if err != nil || a == nil {
			return location{path: filepath.ToSlash(operand)}, err
		}
		if s.clients[name], err = s.newClient(*a); err != nil {
			return location{}, fmt.Errorf("alias %s: %w", name, err)
		}
	}
	if strings.HasPrefix(path, "/") { // usually an unset variable, which must not select another bucket
		return location{}, fmt.Errorf("%s has an empty bucket name", operand)
	}
	return location{s.clients[name], name, slashes.ReplaceAllString(path, "/")}, nil
}

// slashes count as one in an operand. Scripts produce them with $BUCKET/$PREFIX/.
var slashes = regexp.MustCompile(`//+`)

// checkRemovable refuses an operand that names a whole bucket only because a variable in it was empty.
func (l location) checkRemovable(operand string) error {
	if !l.isLocal() && l.key() == "" && slashes.MatchString(operand) {
		return fmt.Errorf("%s has an empty folder name; to remove from the whole bucket, write %s", operand, l)
	}
	return nil
}

// checkWritable refuses "." and ".." in a key, where they would not mean what they do in a path.
func (l location) checkWritable() error {
	if !l.isLocal() && slices.ContainsFunc(strings.Split(l.path, "/"), func(name string) bool { return name == "." || name == ".." }) {
		return fmt.Errorf(`%s contains "." or ".."; write the path without them`, l)
	}
	return nil
}

// locateRemote is locate for a command that never acts on local files.
func (s *session) locateRemote(operand string) (location, error) {
	l, err := s.locate(operand)
	if err != nil || !l.isLocal() {
		return l, err
	}
	if name, _, _ := strings.Cut(operand, "/"); aliasName.MatchString(name) {
		return l, unknownAlias(name)
	}
	return l, fmt.Errorf("%s does not begin with an alias; for local files, use ls, mkdir or rm", operand)
}

// locateBucket reads ALIAS/BUCKET, and if withKey is set also ALIAS/BUCKET/KEY.
func (s *session) locateBucket(operand string, withKey bool) (location, error) {
	l, err := s.locateRemote(operand)
	switch {
	case err != nil:
	case l.bucket() == "":
		err = fmt.Errorf("%s names no bucket; write %s/BUCKET", operand, l.name)
	case l.key() != "" && !withKey:
		err = fmt.Errorf("this applies to a whole bucket; write %s/%s", l.name, l.bucket())
	}
	return l, err
}

// failed returns nil, or err with what could not be done to l.
func (l location) failed(verb string, err error) error {
	if err == nil {
		return nil
	}
	if !l.isLocal() && l.alias.AccessKey == "" && hasCode(err, "AccessDenied", "Forbidden") {
		return fmt.Errorf(`cannot %s %s: %w; the alias has no key, so set one with "mc alias set"`, verb, l, explain(err))
	}
	return fmt.Errorf("cannot %s %s: %w", verb, l, explain(err))
}

// forEach calls do for every operand, even after an error.
func forEach(operands []string, do func(operand string) error) error {
	var errs []error
	for _, operand := range operands {
		errs = append(errs, do(operand))
	}
	return errors.Join(errs...)
}
