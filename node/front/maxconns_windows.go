package front

// maxConns is how many connections clients have together. Windows has no limit of open files.
func maxConns() int64 { return mostConns }
