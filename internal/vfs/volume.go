package vfs

// Volume names what a directory is stored on. The names mean something only on one host, until it
// restarts. The zero value means unknown.
type Volume struct {
	// FileSystem is the same for bind mounts and Btrfs subvolumes of one file system.
	FileSystem string
	// Space is the same for directories that use the same free space. It is FileSystem, unless the
	// directory has a project quota.
	Space string
	// Disk is the same for file systems that fail together, such as partitions of one disk. It is
	// FileSystem if the disk is not known.
	Disk string
}

// DiskLabel is what is printed on a disk. A field is empty if the system does not give it.
type DiskLabel struct {
	Model  string `json:"model,omitempty"`
	Serial string `json:"serial,omitempty"`
}
