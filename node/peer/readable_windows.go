package peer

// readable always returns false on Windows, where the socket is not polled. Pending input or EOF is then only
// noticed by the next ordinary read.
func readable(uintptr) bool { return false }
