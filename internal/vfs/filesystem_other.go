//go:build unix && !linux

package vfs

import "golang.org/x/sys/unix"

func fileSystemOf(unix.Statfs_t) FileSystem { return Unknown }
