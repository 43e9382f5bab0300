package peer

// readable reports false, so the next read finds what has arrived.
func readable(uintptr) bool { return false }
