package drives

import (
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/host/nextboot"
	"github.com/partstore/partstore/node/datadir"
)

func sandboxedSet(service string) *Set {
	root := fstest.MapFS{
		"etc/systemd/system/minio.service": {Data: []byte("[Service]\nProtectSystem=strict\nReadWritePaths=-/mnt")},
		"proc/self/mountinfo": {Data: []byte(`1 0 8:1 / / ro - xfs /dev/sda rw
			2 1 8:2 / /early ro - xfs /dev/sdb rw
			3 1 8:3 / /late rw - xfs /dev/sdc rw
			4 1 8:4 / /mnt/d rw - xfs /dev/sdd rw`)},
	}
	return NewSet(Config{Service: nextboot.Named(root, service), DataDir: "/var/lib/d", Logger: slog.New(slog.DiscardHandler)})
}

func TestOnlyTheSandboxRefusesANewDrive(t *testing.T) {
	for _, tc := range []struct {
		service, dir, want string
		owned, refused     bool
	}{
		{"minio", "/late", "ReadWritePaths=-/late", false, true},
		{"minio", "/late", "ReadWritePaths=-/late", true, false},
		{"minio", "/mnt/d", "/dev/sdd /mnt/d xfs defaults,nofail", false, false},
		{"", "/late", "[]", false, false},
	} {
		warnings, err := sandboxedSet(tc.service).checkNextBoot(t.Context(), tc.dir, tc.owned, nil)
		if (err != nil) != tc.refused || !strings.Contains(fmt.Sprint(warnings, err), tc.want) {
			t.Errorf("%+v: got %q, %v", tc, warnings, err)
		}
	}
}

func TestTheSandboxIsBlamedOnlyForWhatItCauses(t *testing.T) {
	ds := sandboxedSet("minio")
	ds.noteConfined([]datadir.Drive{
		{Dir: "/early", Err: syscall.EROFS}, {Dir: "/late", Err: syscall.EROFS}, {Dir: "/unmounted", Err: chunkstore.ErrMissing},
	})
	for dir, want := range map[string]bool{"/early": true, "/late": false, "/unmounted": false} {
		if got := ds.sandbox(dir, syscall.EROFS); (got != nil) != want {
			t.Errorf("%s: got %+v", dir, got)
		}
	}
	if ds.sandbox("/early", syscall.EIO) != nil {
		t.Error("the sandbox is blamed for an I/O error")
	}
}
