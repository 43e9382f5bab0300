package nextboot

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	override  = "etc/systemd/system/partstore.service.d/override.conf"
	mountinfo = "proc/self/mountinfo"
	fstab     = "etc/fstab"
	mountUnit = "etc/systemd/system/mnt-d.mount"
	rootMount = "1 0 8:1 / / ro - ext4 /dev/sda1 rw\n"
	// The sandbox has covered the drive's first mount with a copy of /mnt.
	sandboxed = rootMount + "4 3 8:16 / /mnt/d rw - xfs /dev/sdb rw\n3 1 8:1 /mnt /mnt rw - ext4 /dev/sda1 rw\n" +
		"2 1 8:16 / /mnt/d ro - xfs /dev/sdb rw\n"
	goodLine = "UUID=new /mnt/d xfs defaults,nofail 0 2"
)

// files holds the contents of files. "->" begins a link, and a file that holds "secret" cannot be read.
type files map[string]string

type guardedFS struct{ fstest.MapFS }

func (g guardedFS) ReadFile(name string) ([]byte, error) {
	b, err := g.MapFS.ReadFile(name)
	if string(b) == "secret" {
		return nil, fs.ErrPermission
	}
	return b, err
}

// packaged returns a machine with the package's unit and a correct drive at /mnt/d.
func packaged(t *testing.T, changes files) machine {
	unit, err := os.ReadFile("../../../deploy/systemd/partstore.service")
	if err != nil {
		t.Fatal(err)
	}
	all := files{
		"lib/systemd/system/partstore.service": string(unit), "run/systemd/system/x": "",
		mountinfo: sandboxed, fstab: goodLine, "run/udev/data/b8:16": "S:disk/by-label/a\\x20b\nS:disk/by-uuid/new\n",
	}
	maps.Copy(all, changes)
	root := fstest.MapFS{}
	for name, text := range all {
		root[name] = &fstest.MapFile{Data: []byte(text)}
		if target, isLink := strings.CutPrefix(text, "->"); isLink {
			root[name] = &fstest.MapFile{Data: []byte(target), Mode: fs.ModeSymlink}
		}
	}
	return machine{guardedFS{root}}
}

// expect checks for one problem that contains want, or for none if want is empty.
func expect(t *testing.T, changes files, d Directory, want string, blocking bool) []Problem {
	t.Helper()
	got := packaged(t, changes).installed().Check(t.Context(), d)
	if len(got) != min(1, len(want)) || want != "" && (!strings.Contains(got[0].String(), want) || got[0].Blocking != blocking) {
		t.Errorf("%s with %q:\ngot  %q\nwant %q, blocking: %t", d.Path, changes, got, want, blocking)
	}
	return got
}

func TestTheSandboxBlocksUntilThePrintedLinesAreAdded(t *testing.T) {
	const allow = "[Service]\nReadWritePaths=-/data"
	for _, tc := range []struct {
		dir, want string
		files     files
	}{
		{"/mnt/d", "", nil},
		{"/mnt/plain", "", nil},
		{"/var/lib/partstore/drive2", "", nil},
		{"/data", allow, nil},
		{"/data2", allow + "2", files{override: allow}},
		{`/my "5%" d\ata`, `ReadWritePaths="-/my \"5%%\" d\\ata"`, nil},
		{"/data", "", files{override: "[Service]\nReadWriteDirectories = -/a \\\n# comment\n -/data/"}},
		{"/data", allow, files{override: allow + "\nReadWritePaths="}},
		{"/data", allow, files{override: "[Unit]\nReadWritePaths=-/data"}},
		{"/data", allow, files{"run/systemd/system/partstore.service.d/a.conf": allow}},
		{"/data", allow, files{"lib/systemd/system/partstore.service.d/override.conf": allow, override: ""}},
		{"/data", "", files{"run/systemd/system/service.d/lxc.conf": "[Service]\nProtectSystem=no"}},
		{"/data", "", files{override: "[Service]\nBindPaths=/other:/data"}},
		{"/data/sub", "/data/sub read-only", files{fstab: "/dev/sdc /data xfs nofail"}},
		{"/mnt/link", allow, files{"mnt/link": "->../data"}},
		{"/data", "", files{"data": "->/mnt/d"}},
		{"/mnt/loop", "", files{"mnt/loop": "->/mnt/loop"}},
		{"/home/d", "ProtectHome=read-only", files{override: "[Service]\nReadWritePaths=-/home/d"}},
		{"/home/link", "ProtectHome", files{"home/link": "->/mnt/d"}},
		{"/var/tmp/d", "PrivateTmp", nil},
		{"/mnt/d", "ReadOnlyPaths", files{override: "[Service]\nReadOnlyPaths=/mnt/d"}},
	} {
		for _, p := range expect(t, tc.files, Directory{Path: tc.dir}, tc.want, true) {
			if p.Lines != nil {
				fixed := files{}
				maps.Copy(fixed, tc.files)
				fixed[override] += "\n" + strings.Join(p.Lines, "\n")
				expect(t, fixed, Directory{Path: tc.dir}, "", false)
			}
		}
	}
	expect(t, files{override: "secret"}, Directory{Path: "/data"}, "cannot be read", false)
}

func TestFstabLinesAreCorrected(t *testing.T) {
	for line, want := range map[string]string{
		"#" + goodLine:                                         goodLine,
		"UUID=new /mnt/d/ xfs defaults 0 2":                    goodLine,
		"UUID=new /mnt/d xfs defaults,noauto,ro 0 2":           goodLine,
		"UUID=old /mnt/d xfs defaults,nofail 0 2\n" + goodLine: goodLine,
		"/dev/sdc /mnt/d xfs defaults,nofail 0 2":              goodLine,
		"/dev/sdb /mnt/d ext4 data=ordered,nofail 0 2":         goodLine,
		"//nas/d /mnt/d cifs password=abc":                     "password=PASSWORD,nofail 0 0",
		"secret":                                               "cannot tell",
		`LABEL="a\040b" /mnt/d auto nofail,errors=remount-ro`:  "",
		"/dev/sdb /link xfs noauto,x-systemd.automount,nofail": "",
	} {
		expect(t, files{fstab: line, "link": "->/mnt/d"}, Directory{Path: "/mnt/d/sub"}, want, false)
	}
}

func TestOtherWaysToMount(t *testing.T) {
	const unit, wanted = "[Mount]\nWhat=/dev/disk/by-uuid/", "etc/systemd/system/multi-user.target.wants/mnt-d.mount"
	const bound = sandboxed + "5 3 8:16 /x /mnt/a\\040b rw - xfs /dev/sdb rw"
	const btrfs = rootMount + "2 1 0:40 /v /mnt/d rw - btrfs /dev/sdb rw,subvol=/v"
	for _, tc := range []struct {
		dir, want string
		files     files
	}{
		{"/mnt/d", "", files{fstab: "", mountUnit: unit + "new", wanted: ""}},
		{"/mnt/d", "add-wants multi-user.target mnt-d.mount", files{fstab: "", mountUnit: unit + "new"}},
		{"/mnt/d", unit + "new", files{mountUnit: unit + "old", wanted: ""}},
		{"/mnt/d", "emergency", files{mountUnit: unit + "new", "etc/systemd/system/local-fs.target.requires/mnt-d.mount": ""}},
		{"/mnt/a b", `/mnt/d/x /mnt/a\040b none bind,nofail 0 0`, files{mountinfo: bound}},
		{"/mnt/a b", `mnt-a\x20b.mount is not enabled`, files{mountinfo: bound, `etc/systemd/system/mnt-a\x20b.mount`: ""}},
		{"/mnt/a b", goodLine, files{mountinfo: bound, fstab: `/mnt/d/x /mnt/a\040b none bind,nofail`}},
		{"/mnt/d", "UUID=new /mnt/d btrfs subvol=/v,nofail", files{mountinfo: btrfs, fstab: "", "sys/class/block/sdb/dev": "8:16\n"}},
		{"/mnt/d", goodLine, files{mountinfo: rootMount, fstab: "UUID=new /mnt/d xfs defaults 0 2"}},
		{"/mnt/d", "", files{"run/udev/data/b8:16": ""}},
		{"/var/lib/partstore/d", "", files{mountinfo: rootMount + "2 1 8:2 / /var rw - xfs /dev/sda2 rw", fstab: "/dev/sda2 /var xfs"}},
	} {
		expect(t, tc.files, Directory{Path: tc.dir}, tc.want, false)
	}
}

func TestZFS(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "zfs"), []byte("#!/bin/sh\necho $PROPERTY\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin)
	pool := files{fstab: "", mountinfo: rootMount + "2 1 0:40 / /mnt/d rw - zfs tank/d rw", "lib/systemd/system/zfs-mount.service": ""}
	expect(t, pool, Directory{Path: "/mnt/d"}, "systemctl enable", false)
	pool["etc/systemd/system/zfs.target.wants/zfs-mount.service"] = ""
	for property, want := range map[string]string{"on": "", "noauto": "canmount=on tank/d", "legacy": "tank/d /mnt/d zfs defaults,nofail"} {
		t.Setenv("PROPERTY", property)
		expect(t, pool, Directory{Path: "/mnt/d"}, want, false)
	}
}

func TestTheServiceDependsOnlyOnTheDataDirectory(t *testing.T) {
	for lines, want := range map[string]string{
		"[Unit]\nRequiresMountsFor=/mnt/d /a\nRequiresMountsFor=":        "\nRequiresMountsFor=/a",
		"[Unit]\nAssertPathIsMountPoint=/mnt/d":                          "delete that line",
		"[Unit]\nAssertPathIsMountPoint=/mnt/d\nAssertFileIsExecutable=": "",
		"[Unit]\nBindsTo=mnt-d.mount":                                    "delete that line",
		"[Unit]\nAfter=mnt-d.mount\nRequiresMountsFor=/mnt/d2":           "",
		"[Service]\nReadWritePaths=/mnt/d /a":                            "\nReadWritePaths=-/mnt/d /a",
	} {
		expect(t, files{override: lines}, Directory{Path: "/mnt/d"}, want, false)
		expect(t, files{override: lines}, Directory{Path: "/mnt/d/chunks", DataDir: "/mnt/d/data"}, "", false)
	}
	const wait = "[Unit]\nRequiresMountsFor=/mnt/d"
	expect(t, nil, Directory{Path: "/mnt/d/data", Data: true}, wait, false)
	expect(t, files{override: wait}, Directory{Path: "/mnt/d/data", Data: true}, "", false)
	expect(t, files{"var/lib/partstore/data": "->/mnt/d"}, Directory{Path: packagedDataDir, Data: true}, wait, false)
}

func TestTheServiceOfANodeIsFound(t *testing.T) {
	minio := files{
		"lib/systemd/system/minio.service":                         "[Service]\nEnvironmentFile=-/etc/default/minio\nExecStart=/bin/minio server",
		"etc/default/minio":                                        `MINIO_VOLUMES="/mnt/d/"`,
		"etc/systemd/system/multi-user.target.wants/minio.service": "",
	}
	expect(t, minio, Directory{Path: "/data"}, "systemctl edit partstore", true)
	minio["etc/systemd/system/minio.service.d/a.conf"] = "[Service]\nExecStart=\nExecStart=/usr/bin/partd server $MINIO_VOLUMES"
	expect(t, minio, Directory{Path: "/data"}, "", false)
	expect(t, minio, Directory{Path: "/mnt/d", Data: true}, "systemctl edit minio", false)
	m := packaged(t, minio)
	for name, want := range map[string]string{"/mnt/d": "minio", "/etc/partstore/partstore.yaml": "partstore", "/other": "", "": ""} {
		if got := Find(m.root, name).Name; got != want {
			t.Errorf("%q belongs to %q, want %q", name, got, want)
		}
	}
	if Named(m.root, "partstore").Substitute() != "minio" || Named(m.root, "minio").Substitute() != "" {
		t.Error("minio.service should stand in for partstore.service, and not the reverse")
	}
	m = packaged(t, nil)
	delete(m.root.(guardedFS).MapFS, "run/systemd/system/x")
	if got := m.installed().Check(t.Context(), Directory{Path: "/data"}); got != nil {
		t.Errorf("without systemd: %q", got)
	}
}

func TestTheSandboxIsToldFromAReadOnlyDisk(t *testing.T) {
	for _, tc := range []struct {
		mount, disk, override string
		confined              bool
		lines                 []string
	}{
		{"ro", "rw", "", true, []string{"ReadWritePaths=-/data"}},
		{"ro", "rw", "[Service]\nReadWritePaths=-/data", true, nil},
		{"ro", "rw", "[Service]\nProtectSystem=no", false, nil},
		{"ro", "ro", "", false, nil},
		{"rw", "rw", "", false, nil},
	} {
		table := rootMount + fmt.Sprintf("2 1 8:16 / /data %s - xfs /dev/sdb %s", tc.mount, tc.disk)
		c, confined := packaged(t, files{mountinfo: table, override: tc.override}).installed().Confines("/data")
		if confined != tc.confined || confined && !slices.Equal(c.Lines, tc.lines) {
			t.Errorf("%+v: got %+v, %t", tc, c, confined)
		}
	}
}

// printed returns the first block of a language in a guide.
func printed(t *testing.T, guide, language string) string {
	page, err := os.ReadFile("../../../docs/guides/" + guide)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
	block, _, _ := strings.Cut(rest, "```")
	return block
}

func TestTheLinesOfTheManualPass(t *testing.T) {
	expect(t, files{override: printed(t, "install.md", "ini")}, Directory{Path: "/data"}, "", false)
	mounted := files{fstab: printed(t, "install.md", "text"), mountinfo: rootMount + "2 1 8:32 / /mnt/drive2 rw - xfs /dev/sdc rw"}
	expect(t, mounted, Directory{Path: "/mnt/drive2"}, "", false)
	u := packaged(t, files{
		"lib/systemd/system/minio.service":          "[Unit]\nAssertFileIsExecutable=/usr/local/bin/minio",
		"etc/systemd/system/minio.service.d/a.conf": printed(t, "replace-minio.md", "ini"),
	}).loadUnit("minio.service")
	if program := u.value("AssertFileIsExecutable"); program != "" {
		t.Errorf("the service still needs %s", program)
	}
}

func FuzzUnitWord(f *testing.F) {
	f.Add(`a "b" 'c' \ %S`)
	f.Fuzz(func(t *testing.T, text string) {
		word := "/" + strings.ToValidUTF8(text, "") + "/"
		got := assignment{value: unitWord(word)}.words()
		if !strings.ContainsAny(word, "\n\x00") && !slices.Equal(got, []string{word}) {
			t.Errorf("%q was read as %q", word, got)
		}
	})
}

func FuzzCheck(f *testing.F) {
	f.Add("[Unit]\nRequires=mnt-d.mount", goodLine, sandboxed)
	f.Fuzz(func(t *testing.T, unit, table, mounts string) {
		m := packaged(t, files{override: "\n" + unit, fstab: "\n" + table, mountinfo: "\n" + mounts})
		for _, p := range m.installed().Check(t.Context(), Directory{Path: "/mnt/d"}) {
			if p.Found == "" || p.Fix == "" {
				t.Errorf("incomplete problem: %q", p)
			}
		}
	})
}
