package miniocompat

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/partstore/partstore/internal/textfile"
)

const (
	configFileVariable = "MINIO_CONFIG_ENV_FILE"
	imageConfigFile    = "config.env" // MinIO's image sets the variable to this name
	maxConfigFile      = 1 << 20
)

// applyConfigFile lets the variables in MINIO_CONFIG_ENV_FILE override the environment. If the user
// named a file that does not exist, it returns its path.
func (s *Server) applyConfigFile(inContainer bool) (missing string, _ error) {
	path := s.env.take(configFileVariable)
	if path == "" && inContainer {
		path = imageConfigFile
	}
	if path == "" {
		return "", nil
	}
	text, err := readConfigFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && path == imageConfigFile:
		return "", nil
	case errors.Is(err, fs.ErrNotExist):
		return path, nil
	case err != nil:
		return "", fmt.Errorf("%s: %w", configFileVariable, err)
	}
	values := variables{}
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		if err := s.readAssignment(values, strings.TrimSpace(line), fmt.Sprintf("%s, line %d", path, i+1)); err != nil {
			return "", err
		}
	}
	for name := range values {
		delete(s.env, name)
		delete(s.env, name+"_FILE")
	}
	for name, value := range values {
		if value != "" && name != configFileVariable {
			s.env[name] = value
		}
	}
	return "", nil
}

func readConfigFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxConfigFile+1))
	if err != nil {
		return "", err
	}
	if len(b) > maxConfigFile {
		return "", fmt.Errorf("%s is larger than 1 MiB", path)
	}
	text, err := textfile.Decode(b)
	if err != nil {
		return "", fmt.Errorf("%s, %w", path, err)
	}
	return text, nil
}

var (
	assignment = regexp.MustCompile(`^(?:export\s+)?([A-Za-z_][\w.-]*)\s*=\s*(.*)$`)
	// shellSyntax matches an unquoted value that a shell would read differently.
	shellSyntax = regexp.MustCompile(`^["'“‘]|\s#|\$\{`)
)

// readAssignment adds one line to values. Its messages show no value, which may be secret.
func (s *Server) readAssignment(values variables, line, place string) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	m := assignment.FindStringSubmatch(line)
	if m == nil {
		return fmt.Errorf("%s: expected NAME=VALUE or a comment that starts with #", place)
	}
	name, value := m[1], m[2]
	switch {
	case strings.HasPrefix(name, "PARTSTORE_"):
		return fmt.Errorf("%s: this file can set only MINIO_* variables; set %s in the environment", place, name)
	case !strings.HasPrefix(name, "MINIO_"):
		s.warn("%s is ignored, because this file can set only MINIO_* variables", place)
		return nil
	case len(value) > 1 && strings.ContainsAny(value[:1], `"'`) && value[0] == value[len(value)-1]:
		value = value[1 : len(value)-1]
	case shellSyntax.MatchString(value):
		s.warn("%s: the value of %s has a quote, a comment or a variable, which is used as part of it", place, name)
	}
	values[name] = value
	return nil
}

// reviewMissingFile refuses to go on without a file that probably has the root key.
func (s *Server) reviewMissingFile(path string) error {
	switch {
	case path == "":
	case s.defaultKey || !s.hasRootKey():
		return fmt.Errorf("%s: %s does not exist, and no other variable sets the root key. Mount the file, or remove the variable", configFileVariable, path)
	default:
		s.warn("%s is ignored because %s does not exist, so none of its settings apply", configFileVariable, path)
	}
	return nil
}
