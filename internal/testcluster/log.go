package testcluster

import (
	"log/slog"
	"os"
	"path/filepath"
)

// fileLogger returns a logger that appends to dir/name.log.
func fileLogger(dir, name string) *slog.Logger {
	return slog.New(slog.NewTextHandler(logFile(filepath.Join(dir, name+".log")), nil))
}

// logFile is opened for each record, so it outlives restarts and needs no cleanup.
type logFile string

func (path logFile) Write(b []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Write(b)
}
