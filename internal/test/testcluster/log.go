package testcluster

import (
	"log/slog"
	"os"
	"path/filepath"
)

// fileLogger returns a logger that appends to dir/name.log.
func fileLogger(dir, name string) *slog.Logger {
	path := filepath.Join(dir, name+".log")
	f, err := os.OpenFile(path, os.O_CREATE, 0o600)
	if err != nil {
		return slog.Default()
	}
	defer f.Close()
	return slog.New(slog.NewTextHandler(logFile(path), nil))
}

// logFile is opened for each record, so it outlives restarts and needs no cleanup. Write never
// creates it, because memberlist's timers can still log while the directory is being removed.
type logFile string

func (path logFile) Write(b []byte) (int, error) {
	f, err := os.OpenFile(string(path), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Write(b)
}
