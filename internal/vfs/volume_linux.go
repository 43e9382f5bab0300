package vfs

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	ioctlBtrfsInfo  = 0x8400941f // BTRFS_IOC_FS_INFO
	ioctlAttributes = 0x801c581f // FS_IOC_FSGETXATTR
)

// BootID identifies the running kernel, which the containers of one host share. Cloned machines have
// the same machine ID, file system UUIDs and device numbers, but each boots on its own. It returns ""
// if the ID cannot be read.
func BootID() string { return readLine("/proc/sys/kernel/random/boot_id") }

// VolumeOf finds out what a directory is stored on. It needs no privileges.
func VolumeOf(dir string) (Volume, error) {
	f, err := os.Open(dir)
	if err != nil {
		return Volume{}, err
	}
	defer f.Close()
	var st unix.Stat_t
	var fs unix.Statfs_t
	if err := cmp.Or(unix.Fstat(int(f.Fd()), &st), unix.Fstatfs(int(f.Fd()), &fs)); err != nil {
		return Volume{}, &os.PathError{Op: "stat", Path: dir, Err: err}
	}
	v := Volume{FileSystem: fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))}
	device := "/sys/dev/block/" + v.FileSystem
	switch uint32(fs.Type) {
	case unix.BTRFS_SUPER_MAGIC: // each subvolume has its own device number
		if uuid := btrfsUUID(f); uuid != "" {
			v.FileSystem, v.Disk = uuid, diskOf(onlyEntry("/sys/fs/btrfs/"+uuid+"/devices"))
		}
	case zfsMagic:
		mounts, _ := os.ReadFile("/proc/self/mountinfo") // without it, the pool is not known
		v.Disk = zfsPool(string(mounts), v.FileSystem)
	default:
		v.Disk = diskOf(device)
	}
	v.Space, v.Disk = v.FileSystem, cmp.Or(v.Disk, v.FileSystem)
	// A project with a quota reports that as its size. One without reports the whole file system.
	if project := projectOf(f); project != 0 && spaceOf(fs).Capacity <= deviceBytes(device)/2 {
		v.Space += fmt.Sprintf("/project%d", project)
	}
	return v, nil
}

// diskOf follows a block device in sysfs down to the one that holds all of it: from a partition to its
// disk, and from an encrypted or logical volume to its only device. It returns "" if there is no device.
func diskOf(device string) string {
	if device == "" {
		return ""
	}
	device, err := filepath.EvalSymlinks(device)
	if err != nil {
		return ""
	}
	if readLine(filepath.Join(device, "partition")) != "" {
		device = filepath.Dir(device)
	}
	return cmp.Or(diskOf(onlyEntry(filepath.Join(device, "slaves"))), filepath.Base(device))
}

// onlyEntry returns the path of a directory's entry, or "" unless there is exactly one.
func onlyEntry(dir string) string {
	if entries, _ := os.ReadDir(dir); len(entries) == 1 {
		return filepath.Join(dir, entries[0].Name())
	}
	return ""
}

// deviceBytes returns the size of a block device in sysfs, or 0.
func deviceBytes(device string) int64 {
	sectors, _ := strconv.ParseInt(readLine(filepath.Join(device, "size")), 10, 64)
	return sectors * 512
}

// zfsPool returns the pool of the dataset with a device number, given the text of mountinfo, or "".
func zfsPool(mounts, device string) string {
	for _, m := range ParseMounts(mounts) {
		if m.FSType == "zfs" && fmt.Sprintf("%d:%d", m.Major, m.Minor) == device {
			pool, _, _ := strings.Cut(m.Source, "/")
			return "zfs:" + pool
		}
	}
	return ""
}

func btrfsUUID(dir *os.File) string {
	var info [1024]byte
	if !ioctl(dir, ioctlBtrfsInfo, info[:]) {
		return ""
	}
	id := info[16:32]
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// projectOf returns the quota project of a directory on XFS or ext4, or 0.
func projectOf(dir *os.File) uint32 {
	var attributes [28]byte
	if !ioctl(dir, ioctlAttributes, attributes[:]) {
		return 0
	}
	return binary.NativeEndian.Uint32(attributes[12:])
}

// ioctl reports whether a request that fills a buffer succeeded.
func ioctl(f *os.File, request uintptr, buffer []byte) bool {
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(unsafe.Pointer(&buffer[0])))
	return errno == 0
}

// readLine returns the text of a short file, or "" if it cannot be read.
func readLine(name string) string {
	text, _ := os.ReadFile(name)
	return strings.TrimSpace(string(text))
}
