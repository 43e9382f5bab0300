//go:build !linux

package vfs

import "github.com/moby/sys/mountinfo"

// ParseMounts returns no mounts, because only Linux has /proc/self/mountinfo.
func ParseMounts(string) []*mountinfo.Info { return nil }
