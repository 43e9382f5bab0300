package repeats

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// output collects a log. It needs a lock, because a Handler also writes from a timer.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (o *output) Reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text.Reset()
}

// logger returns a logger behind a Handler, and what it logs.
func logger(level slog.Level) (*slog.Logger, *output) {
	b := new(output)
	return slog.New(NewHandler(slog.NewTextHandler(b, &slog.HandlerOptions{Level: level}))), b
}

// TestAFailureIsLoggedWhenItBeginsAndEnds has a dead peer for an hour, as Raft tells
// of one.
func TestAFailureIsLoggedWhenItBeginsAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, out := logger(slog.LevelInfo)
		log = log.With("component", "raft")
		fail := func(try int) {
			log.Info("failed to heartbeat to", "peer", "10.0.0.5:7071", "backoff time", time.Duration(try)*time.Millisecond,
				"error", fmt.Errorf("read tcp 10.0.0.1:%d->10.0.0.5:7071: connection reset after %d bytes", 30000+try, try))
		}
		fail(0)
		if got := lines(out); len(got) != 1 || strings.Contains(got[0], "repeated") {
			t.Fatalf("the first is logged as %q", got)
		}
		out.Reset()
		for try := range 3600 {
			time.Sleep(time.Second)
			fail(try)
		}
		between := lines(out)
		if len(between) != 6 || !strings.Contains(between[0], "repeated=599") {
			t.Fatalf("an hour of it is logged as %q", between)
		}
		out.Reset()
		time.Sleep(2 * quiet)
		if got := lines(out); len(got) != 1 || !strings.Contains(got[0], "ended=") || !strings.Contains(got[0], "failed to heartbeat to") {
			t.Fatalf("its end is logged as %q", got)
		}
		out.Reset()
		fail(1)
		if got := lines(out); len(got) != 1 {
			t.Errorf("when it starts again, that is logged as %q", got)
		}
		time.Sleep(2 * quiet) // for the timer
	})
}

// TestWhatDiffersIsLogged looks for records that must not pass for a repetition.
func TestWhatDiffersIsLogged(t *testing.T) {
	refused, id := errors.New("connection refused"), strings.Repeat("0a", 16)
	tests := []struct {
		name          string
		first, second func(*slog.Logger)
		same          bool
	}{
		{"another peer",
			func(l *slog.Logger) { l.Info("no answer", "peer", "node1", "err", refused) },
			func(l *slog.Logger) { l.Info("no answer", "peer", "node2", "err", refused) }, false},
		{"another cause",
			func(l *slog.Logger) { l.Info("no answer", "peer", "node1", "err", refused) },
			func(l *slog.Logger) { l.Info("no answer", "peer", "node1", "err", errors.New("no route to host")) }, false},
		{"another address in the cause",
			func(l *slog.Logger) { l.Warn("no answer", "err", "dial tcp 10.0.0.1:7071: refused") },
			func(l *slog.Logger) { l.Warn("no answer", "err", "dial tcp 10.0.0.2:7071: refused") }, false},
		{"another node in the cause",
			func(l *slog.Logger) { l.Warn("chunk not read", "err", "on node "+id+": fenced") },
			func(l *slog.Logger) { l.Warn("chunk not read", "err", "on node "+strings.Repeat("0b", 16)+": fenced") }, false},
		{"another logger",
			func(l *slog.Logger) { l.With("store", "a").Warn("close segment", "err", refused) },
			func(l *slog.Logger) { l.With("store", "b").Warn("close segment", "err", refused) }, false},
		{"worse",
			func(l *slog.Logger) { l.Warn("registry", "err", refused) },
			func(l *slog.Logger) { l.Error("registry", "err", refused) }, false},
		{"news with another number",
			func(l *slog.Logger) { l.Info("leading the registry", "term", 4) },
			func(l *slog.Logger) { l.Info("leading the registry", "term", 5) }, false},
		{"the same news",
			func(l *slog.Logger) { l.Info("store answers again", "store", "a") },
			func(l *slog.Logger) { l.Info("store answers again", "store", "a") }, true},
		{"another chunk of the same store",
			func(l *slog.Logger) {
				l.Info("chunk not written", "chunk", 1, "store", "a", "err", "write chunk "+id+"-1: refused")
			},
			func(l *slog.Logger) {
				l.Info("chunk not written", "chunk", 2, "store", "a", "err", "write chunk "+id+"-2: refused")
			}, true},
		{"another request refused alike",
			func(l *slog.Logger) { l.Warn("request failed", "request_id", "r1", "err", "r1: no leader for 1.5s") },
			func(l *slog.Logger) { l.Warn("request failed", "request_id", "r2", "err", "r2: no leader for 20ms") }, true},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, out := logger(slog.LevelInfo)
				tc.first(log)
				tc.second(log)
				want := 2
				if tc.same {
					want = 1
				}
				if got := lines(out); len(got) != want {
					t.Errorf("%d lines are logged, want %d: %q", len(got), want, got)
				}
				time.Sleep(2 * quiet) // for the timer
			})
		})
	}
}

// TestTextThatDiffersEachTimeIsBounded: nobody can fill the log with names.
func TestTextThatDiffersEachTimeIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, out := logger(slog.LevelInfo)
		for i := range 10_000 {
			log.Warn("ignore member", "peer", fmt.Sprint("x", i))
		}
		log.Warn("something else")
		if got := lines(out); len(got) != maxVariants+2 || !strings.Contains(got[len(got)-1], "something else") {
			t.Errorf("%d lines are logged, the last is %q", len(got), got[len(got)-1])
		}
		time.Sleep(2 * quiet) // for the timer
	})
}

func TestDebuggersGetEverything(t *testing.T) {
	log, out := logger(slog.LevelDebug)
	for range 5 {
		log.Warn("no answer")
	}
	if got := lines(out); len(got) != 5 {
		t.Errorf("%d of 5 lines are logged", len(got))
	}
}

func lines(b *output) []string {
	return strings.Split(strings.TrimSpace(b.String()), "\n")
}

func TestMessagesToKeepAreNeverLeftOut(t *testing.T) {
	var out strings.Builder
	log := slog.New(NewHandler(slog.NewTextHandler(&out, nil), "audit")).With("node", "node1")
	for range 100 {
		log.Info("audit", "what", "the same")
	}
	if got := strings.Count(out.String(), "\n"); got != 100 {
		t.Errorf("%d lines, want 100", got)
	}
}

func TestACallerIsTheSameFromEveryPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := slog.New(NewHandler(slog.NewTextHandler(&out, nil)))
		for port := 40000; port < 40100; port++ {
			log.Warn(fmt.Sprintf("http: TLS handshake error from 192.0.2.%d:%d: EOF", 1+port%2, port))
			log.Warn(fmt.Sprintf("failed to receive: EOF from=[2001:db8::1]:%d", port))
		}
		if got := strings.Count(out.String(), "\n"); got != 3 {
			t.Errorf("%d lines, want one for each of 3 callers", got)
		}
	})
}
