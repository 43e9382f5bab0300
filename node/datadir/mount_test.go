package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestADriveThatIsNotMountedIsMissed(t *testing.T) {
	const fstab = `# /srv/old
UUID=1 / ext4 defaults 0 1
UUID=2 /srv/drive xfs defaults,nofail 0 2
UUID=3 /srv/my\040drive ext4 defaults 0 2
UUID=4 /mnt/stick vfat noauto,user 0 0
UUID=5 none swap sw 0 0
`
	const root = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
	for _, tc := range []struct{ dir, mounted, want string }{
		{"/var/lib/partstore", root, ""},
		{"/srv/drive", root, "/srv/drive"},
		{"/srv/drive/data", root, "/srv/drive"},
		{"/srv/drive2", root, ""},
		{"/srv/old", root, ""},
		{"/mnt/stick/data", root, ""},
		{"/srv/drive/data", root + "30 22 8:2 / /srv/drive rw - xfs /dev/sdb rw\n", ""},
		{"/srv/my drive/data", root, "/srv/my drive"},
		{"/srv/my drive/data", root + `31 22 8:3 / /srv/my\040drive rw - ext4 /dev/sdc rw` + "\n", ""},
	} {
		if got := unmounted(tc.dir, fstab, tc.mounted); got != tc.want {
			t.Errorf("%s with %q: %q, want %q", tc.dir, tc.mounted, got, tc.want)
		}
	}
}

func TestEverySpellingOfAMountPointIsUnderstood(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	drive := top + "/drive"
	if err := errors.Join(os.Mkdir(drive, 0o700), os.Symlink("drive", top+"/link")); err != nil {
		t.Fatal(err)
	}
	for _, spelled := range []string{"/drive/", "/drive//", "//drive", "/drive/.", "/./drive", "/drive/../drive", "/link", "/link/"} {
		for _, rest := range []string{" ext4 defaults 0 2\n", "\text4\r\n"} {
			fstab := "UUID=1 / ext4 defaults 0 1\nUUID=2 " + top + spelled + rest
			if got := unmounted(drive+"/data", fstab, "30 22 8:2 / "+drive+" rw - ext4 /dev/sdb rw\n"); got != "" {
				t.Errorf("%q: %s counts as unmounted", fstab, got)
			}
			if got := unmounted(drive+"/data", fstab, ""); got != drive {
				t.Errorf("%q without the drive: got %q, want %s", fstab, got, drive)
			}
		}
	}
}

func TestASandboxDoesNotMakeAMissingDriveLookMounted(t *testing.T) {
	const sandbox = "1 0 8:1 / / ro - ext4 /dev/sda rw\n2 1 8:1 /drive /drive rw - ext4 /dev/sda rw\n"
	for _, tc := range []struct{ fstab, mounted, want string }{
		{"UUID=2 /drive xfs nofail", sandbox, "/drive"},
		{"UUID=2 /drive xfs nofail", sandbox + "3 2 8:16 / /drive rw - xfs /dev/sdb rw\n", ""},
		{"/drive /drive none bind", sandbox, ""},
	} {
		if got := unmounted("/drive", tc.fstab, tc.mounted); got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
