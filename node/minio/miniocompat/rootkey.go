package miniocompat

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/datadir"
)

const (
	defaultKey = iam.DefaultRootKey
	// defaultKeyMarker is an empty file in a data directory that last ran with the default key.
	defaultKeyMarker = ".default-key"
)

func (s *Server) applyRootKey(secretsDir string) error {
	for _, names := range [][2]string{{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"}, {"MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"}} {
		user, errUser := s.credential(names[0], secretsDir, "access_key", s.hasRootKey())
		password, errPassword := s.credential(names[1], secretsDir, "secret_key", s.hasRootKey())
		if err := errors.Join(errUser, errPassword); err != nil {
			return err
		}
		if (user == "") != (password == "") && !s.hasRootKey() {
			return fmt.Errorf("only one of %s and %s is set; set both", names[0], names[1])
		}
		s.set("access_key_id", user, names[0])
		s.set("secret_access_key", password, names[1])
	}
	if !s.hasRootKey() {
		if err := s.applyDefaultKey(); err != nil {
			return err
		}
	}
	s.defaultKey = s.Settings["access_key_id"] == defaultKey && s.Settings["secret_access_key"] == defaultKey
	if s.ImplicitKey {
		s.warn("no root key is set, so the default minioadmin:minioadmin works, but only from loopback and not through a proxy. " +
			"For other clients, set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD")
	} else if s.defaultKey {
		s.warn("INSECURE: the root key is the default minioadmin:minioadmin, so anyone who can connect can read and delete all data. " +
			"Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD")
	}
	return nil
}

// RootKey returns the root key that "minio server" takes from its variables, or the default key if
// the data directory last ran with that. It returns empty strings if there is neither.
func RootKey(environ []string, dir, secretsDir string) (id, secret string) {
	s := &Server{Settings: Settings{"data_dir": dir}, Sources: map[string]string{}, env: readVariables(environ)}
	if _, err := s.applyConfigFile(secretsDir != ""); err != nil || dir == "" || !datadir.HasCluster(dir) || s.applyRootKey(secretsDir) != nil {
		return "", ""
	}
	return s.Settings["access_key_id"], s.Settings["secret_access_key"]
}

func (s *Server) hasRootKey() bool {
	return s.Settings["access_key_id"] != "" || s.Settings["secret_access_key"] != ""
}

// credential reads the file in NAME_FILE, or else NAME, or else the container's secret. A missing
// file is an error unless NAME is set, the credential is optional, or NAME_FILE is that secret's
// name: MinIO's image sets it so.
func (s *Server) credential(name, secretsDir, secret string, optional bool) (string, error) {
	value, path := s.env.take(name), s.env.take(name+"_FILE")
	mounted := filepath.Join(secretsDir, cmp.Or(path, secret))
	if secretsDir != "" && !filepath.IsAbs(path) && (path != "" || value == "") && exists(mounted) {
		path = mounted
	}
	if path == "" || path == secret && !exists(path) {
		return value, nil
	}
	text, err := textfile.Read(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && (value != "" || optional):
		s.warn("%s_FILE is ignored because %s does not exist", name, path)
		return value, nil
	case err != nil:
		return "", fmt.Errorf("%s_FILE: %w", name, err)
	case text == "":
		return "", fmt.Errorf("%s_FILE: %s is empty", name, path)
	case value != "" && value != text:
		s.warn("%s is ignored because %[1]s_FILE is set", name)
	}
	return text, nil
}

func (s *Server) applyDefaultKey() error {
	stored, err := datadir.LoadSecrets(s.dir())
	switch {
	case err != nil:
		return err
	case stored.SecretAccessKey != "":
		s.warn(`MINIO_ROOT_USER is not set, so the root key is the one stored in %s; "partd config keys --data-dir %[1]s" prints it`, s.dir())
	case datadir.HasCluster(s.dir()) && !exists(filepath.Join(s.dir(), defaultKeyMarker)):
		return fmt.Errorf("%s last ran with its own root key, so the default key is not allowed. Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD", s.dir())
	default:
		s.Settings["access_key_id"], s.Settings["secret_access_key"] = defaultKey, defaultKey
		s.ImplicitKey = true
	}
	return nil
}

func (s *Server) markDefaultKey() error {
	switch path := filepath.Join(s.dir(), defaultKeyMarker); {
	case s.defaultKey == exists(path):
		return nil
	case s.defaultKey:
		return os.WriteFile(path, nil, 0o600)
	default:
		return os.Remove(path)
	}
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
