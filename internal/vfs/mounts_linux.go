package vfs

import (
	"strings"

	"github.com/moby/sys/mountinfo"
)

// ParseMounts returns the mounts in the text of /proc/self/mountinfo, or none if it is not such a text.
func ParseMounts(text string) []*mountinfo.Info {
	mounts, _ := mountinfo.GetMountsFromReader(strings.NewReader(text), nil) // the kernel writes no invalid line
	return mounts
}
