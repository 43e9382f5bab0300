package miniocompat

import (
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/textfile"
)

// Container is the root directory of the container that the program runs in, or "" for none.
type Container string

// ThisContainer recognizes the project's images, which have their programs in the root directory.
func ThisContainer() Container {
	if path, err := os.Executable(); err == nil && filepath.Dir(path) == "/" {
		return "/"
	}
	return ""
}

// SecretsDir returns the directory in which the container engine mounts secrets, or "".
func (c Container) SecretsDir() string {
	if c == "" {
		return ""
	}
	return filepath.Join(string(c), "run", "secrets")
}

func (c Container) adminFile() string { return filepath.Join(string(c), "tmp", "partstore-admin") }

// RecordAdmin tells the other programs in the container where the admin API is. Containers that
// share a network cannot all use the default port.
func (c Container) RecordAdmin(url string) error {
	if c == "" || url == c.AdminURL() {
		return nil
	}
	return os.WriteFile(c.adminFile(), []byte(url+"\n"), 0o644)
}

// AdminURL returns the recorded address of the admin API, or the default.
func (c Container) AdminURL() string {
	if c != "" {
		if url, err := textfile.Read(c.adminFile()); err == nil {
			return url
		}
	}
	return "http://" + DefaultAdmin
}
