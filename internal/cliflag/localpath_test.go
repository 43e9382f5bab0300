package cliflag

import (
	"os"
	"testing"
)

func TestNewRemoteDestinationsAreRefused(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"old:backups", "s3:/old"} {
		if err := os.MkdirAll(name, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{
		"offsite:partstore", "offsite:", "me@nas:/backup", "s3://new", "s3://old", "sftp:nas:/x", ":s3:bucket", "[::1]:x", "10.0.0.12:22",
		"nas-01:9000", "//no-such-nas/share", `\\nas\share`,
	} {
		if CheckLocal(path) == nil {
			t.Errorf("%q is accepted", path)
		}
	}
	for _, path := range []string{
		"new", "-", "./a:b", "../a:b", "/mnt/a:b", "x/a:b", "old:backups", "old:backups/new", "./s3://old", "/" + dir + "/new",
		"registry-2027-01-03T04:00:00+00:00.backup",
	} {
		if err := CheckLocal(path); err != nil {
			t.Errorf("%q: %v", path, err)
		}
	}
}
