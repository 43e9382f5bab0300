package manual

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// PreferDebianAWSCLI links the system's AWS CLI into dir, if it is installed. Put dir first in PATH.
// The manual must work with Debian 12's version, which ignores AWS_ENDPOINT_URL; a newer one would hide a missing --endpoint-url.
func PreferDebianAWSCLI(dir string) error {
	const program = "/usr/bin/aws"
	if _, err := os.Stat(program); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return os.Symlink(program, filepath.Join(dir, "aws"))
}
