package mc

import (
	"errors"
	"fmt"
	"path/filepath"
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
	return location{s.clients[name], name, path}, nil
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
