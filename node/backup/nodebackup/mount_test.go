package nodebackup

import (
	"io/fs"
	"runtime"
	"strings"
	"testing"
)

func mountWith(fileSystem string) mount {
	const others = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 0:40 / /cloud rw - fuse.rclone remote: rw\n"
	return findMount(others+"3 1 0:41 / /mnt rw - "+fileSystem, "/mnt/b")
}

func TestMountsThatExposeABackup(t *testing.T) {
	for _, tc := range []struct {
		fileSystem string
		mode       fs.FileMode
		advice     string // empty if the backup is private
	}{
		{"ext4 /dev/sdb rw", 0o600, ""},
		{"exfat /dev/sdb rw,fmask=0077", 0o700, ""},
		{"exfat /dev/sdb rw", 0o755, "umask=077"},
		{"fuseblk /dev/sdb rw", 0o770, "umask=077"},
		{"cifs //nas/b rw", 0o755, "file_mode=0600,dir_mode=0700"},
		{"smb3 //nas/b rw", 0o755, "permissions on the SMB server"},
		{"cifs //nas/b rw,noperm", 0o600, "without noperm"},
		{"cifs //nas/b rw,noperm,multiuser", 0o600, ""},
		{"fuse.sshfs nas: rw,allow_other", 0o600, "default_permissions"},
		{"fuse.sshfs nas: rw,allow_other,default_permissions", 0o600, ""},
	} {
		m := mountWith(tc.fileSystem)
		if want := tc.advice != "" && runtime.GOOS != "windows"; m.exposes(tc.mode) != want || !strings.Contains(m.explainExposure(), tc.advice) {
			t.Errorf("%s with mode %o: exposed %t, want %t: %s", tc.fileSystem, tc.mode, m.exposes(tc.mode), want, m.explainExposure())
		}
	}
}

func TestMountsWithAWriteCache(t *testing.T) {
	for fileSystem, want := range map[string]bool{
		"ext4 /dev/sdb rw": false, "nfs4 nas:/b rw": false, "cifs //nas/b rw": false, "fuseblk /dev/sdb rw": false,
		"fuse.rclone remote: ro": false, "fuse.gocryptfs /srv/b rw": false, "fuse /mnt rw": false,
		"fuse.rclone remote: rw": true, "fuse https://dav.example.com/ rw": true, "fuse.s3ql s3://b rw": true,
		"cifs //nas/b rw,nostrictsync": true, "fuse.gocryptfs /cloud/b rw": true,
	} {
		if _, got := mountWith(fileSystem).cachingMount(); got != want {
			t.Errorf("%s: %t, want %t", fileSystem, got, want)
		}
	}
}
