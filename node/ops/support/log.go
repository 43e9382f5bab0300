// Package support collects the local contents of a support bundle: recent log records and machine
// information. It also hashes the names that users chose.
package support

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
)

// Bounds of a Log.
const (
	logRecords = 2000
	logBytes   = 1 << 20
)

// Log keeps the last records of a log. It is safe for concurrent use.
type Log struct {
	mu      sync.Mutex
	records []json.RawMessage
	bytes   int
}

// Handler feeds the log with all from level info on.
func (l *Log) Handler() slog.Handler { return slog.NewJSONHandler(l, nil) }

// Write takes one record.
func (l *Log) Write(record []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records, l.bytes = append(l.records, bytes.Clone(record)), l.bytes+len(record)
	for len(l.records) > logRecords || l.bytes > logBytes {
		l.bytes -= len(l.records[0])
		l.records[0], l.records = nil, l.records[1:]
	}
	return len(record), nil
}

// Records returns what is kept, oldest first. A nil Log has none.
func (l *Log) Records() []json.RawMessage {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.records)
}
