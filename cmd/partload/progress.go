package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
)

// progress keeps one line on a terminal up to date. Elsewhere it writes a line every half
// minute. It is safe for concurrent use.
type progress struct {
	w        io.Writer
	terminal bool
	every    time.Duration

	mu    sync.Mutex
	shown time.Time
}

const eraseLine = "\r\x1b[K"

func newProgress(w io.Writer) *progress {
	if isTerminal(w) {
		return &progress{w: w, terminal: true, every: time.Second / 2}
	}
	return &progress{w: w, every: 30 * time.Second, shown: time.Now()}
}

// show replaces the line if that is due.
func (p *progress) show(line func() string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.shown) < p.every {
		return
	}
	if p.shown = time.Now(); p.terminal {
		fmt.Fprint(p.w, eraseLine, line())
	} else {
		fmt.Fprintln(p.w, line())
	}
}

// Write puts text that stays in the place of the line.
func (p *progress) Write(text []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.terminal {
		fmt.Fprint(p.w, eraseLine)
	}
	return terminal.NewWriter(p.w).Write(text)
}

func (p *progress) clear() { fmt.Fprint(p) }

// during shows a line and the time until stop is called.
func (p *progress) during(ctx context.Context, line func() string) (stop func()) {
	began := time.Now()
	return beside(context.WithoutCancel(ctx), func(ctx context.Context) {
		defer p.clear()
		for tick.Sleep(ctx, time.Second/2) == nil {
			p.show(func() string { return fmt.Sprintf("%4.0fs  %s", time.Since(began).Seconds(), line()) })
		}
	})
}

func (p *progress) counting(what string) load.Progress {
	return func(done, of int) {
		p.show(func() string { return fmt.Sprintf("%s: %d of %d keys and uploads", what, done, of) })
	}
}

func describeTotals(run runner) func() string {
	last, before := time.Now(), int64(0)
	return func() string {
		total, findings := run.Total()
		speed := float64(total.Bytes-before) / (1 << 20) / time.Since(last).Seconds()
		last, before = time.Now(), total.Bytes
		return fmt.Sprintf("%d operations  %.1f MiB/s  %d errors  %d findings", total.Count, speed, total.Errors, findings)
	}
}
