//go:build !unix

package takeover

import "os"

// isLocked cannot tell on this system.
func isLocked(string) (bool, error) { return false, nil }

// checkWritable cannot tell on this system.
func checkWritable(string) error { return nil }

// spaceFreedBy cannot see hard links on this system.
func spaceFreedBy(info os.FileInfo) int64 { return info.Size() }
