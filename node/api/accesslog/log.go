// Package accesslog writes one line for each client request, or for a selection. It never delays a
// request: if the disk is too slow, lines are dropped and counted.
package accesslog

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/api"
)

// Choice is which requests are logged.
type Choice struct {
	Every uint64 // one of so many of those that went well; 0: none
	Fails bool   // those that were refused or failed
}

// ParseChoice reads off, errors, all, or 1/N for one of N and all errors.
func ParseChoice(text string) (Choice, error) {
	switch text {
	case "off":
		return Choice{}, nil
	case "errors":
		return Choice{Fails: true}, nil
	case "all":
		return Choice{Every: 1, Fails: true}, nil
	}
	n, err := strconv.ParseUint(strings.TrimPrefix(text, "1/"), 10, 32)
	if err != nil || n == 0 || !strings.HasPrefix(text, "1/") {
		return Choice{}, fmt.Errorf("invalid value %q; use off, errors, all or a sample rate such as 1/100", text)
	}
	return Choice{Every: n, Fails: true}, nil
}

// buffered is how many bytes of lines wait for the disk at most.
const buffered = 4 << 20

// Log is an access log. A nil one takes everything and writes nothing.
type Log struct {
	choice Choice
	seen   atomic.Uint64
	lost   atomic.Int64
	log    *slog.Logger
	news   chan struct{}

	mu    sync.Mutex
	lines bytes.Buffer
}

// New returns a log that writes nothing before Run.
func New(choice Choice, log *slog.Logger) *Log {
	return &Log{choice: choice, log: log, news: make(chan struct{}, 1)}
}

// Add takes a request that is over.
func (l *Log) Add(a *api.Access) {
	if l == nil || !l.wants(a) {
		return
	}
	line, err := json.Marshal(a)
	if err != nil {
		l.lost.Add(1)
		return
	}
	l.mu.Lock()
	if l.lines.Len()+len(line) >= buffered {
		l.mu.Unlock()
		l.lost.Add(1)
		return
	}
	_, _ = terminal.NewWriter(&l.lines).Write(append(line, '\n')) // escapes C1 and bidirectional controls; a buffer never fails
	l.mu.Unlock()
	tick.Wake(l.news)
}

func (l *Log) wants(a *api.Access) bool {
	if a.Status >= 400 {
		return l.choice.Fails
	}
	return l.choice.Every > 0 && l.seen.Add(1)%l.choice.Every == 0
}

// Lost is how many lines were left out.
func (l *Log) Lost() int64 {
	if l == nil {
		return 0
	}
	return l.lost.Load()
}

// gather is how long lines wait for others, so that many are written at once.
const gather = 100 * time.Millisecond

// Run writes to a file, or to standard output if its path is "-", until ctx ends. What it
// cannot write is lost, and the log goes on.
func (l *Log) Run(ctx context.Context, path string) error {
	var out io.Writer = os.Stdout
	if path != "-" {
		f := &file{path: path, size: fileBytes, keep: files}
		defer func() {
			if err := f.Close(); err != nil {
				l.log.Warn("cannot close the access log", "err", err)
			}
		}()
		// Open the file now, because the first line may be days away: log collectors need it, and a wrong path should show.
		if err := f.open(); err != nil {
			l.log.Warn("cannot write the access log", "err", err)
		}
		out = f
	}
	for {
		select {
		case <-ctx.Done():
			l.write(out)
			return nil
		case <-l.news:
		}
		l.write(out)
		_ = tick.Sleep(ctx, gather)
	}
}

// write writes what there is.
func (l *Log) write(out io.Writer) {
	l.mu.Lock()
	lines := bytes.Clone(l.lines.Bytes())
	l.lines.Reset()
	l.mu.Unlock()
	if len(lines) == 0 {
		return
	}
	if _, err := out.Write(lines); err != nil {
		l.lost.Add(int64(bytes.Count(lines, []byte{'\n'})))
		l.log.Warn("cannot write the access log", "err", err)
	}
}
