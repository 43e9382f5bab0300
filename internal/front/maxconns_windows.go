package front

// maxConns returns the limit on client connections. Windows has no limit on open files to take into account.
func maxConns() int64 { return connLimit }
