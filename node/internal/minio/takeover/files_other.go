//go:build !unix

package takeover

// isLocked cannot tell on this system.
func isLocked(string) (bool, error) { return false, nil }

// checkWritable cannot tell on this system.
func checkWritable(string) error { return nil }
