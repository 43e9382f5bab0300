package accesslog

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/node/api"
)

func TestTheChoiceIsWhatIsWritten(t *testing.T) {
	for text, want := range map[string]int{"off": 0, "errors": 2, "all": 12, "1/5": 4} {
		choice, err := ParseChoice(text)
		if err != nil {
			t.Fatal(err)
		}
		l := New(choice, slog.New(slog.DiscardHandler))
		for i := range 12 {
			status := 200
			if i%6 == 0 {
				status = 503
			}
			l.Add(&api.Access{Status: status, Key: "a\nb"})
		}
		var out bytes.Buffer
		l.write(&out)
		if got := strings.Count(out.String(), "\n"); got != want {
			t.Errorf("%s: %d lines, want %d", text, got, want)
		}
	}
	for _, text := range []string{"", "on", "1/0", "5", "1/", "1/-3", "2/3"} {
		if _, err := ParseChoice(text); err == nil {
			t.Errorf("%q is a choice", text)
		}
	}
}

// Requests do not wait for a disk that is too slow, or gone: what is lost is counted.
func TestLinesAreLostAndNobodyWaits(t *testing.T) {
	l := New(Choice{Every: 1}, slog.New(slog.DiscardHandler))
	a := &api.Access{Key: strings.Repeat("k", 1<<20)}
	for range 5 {
		l.Add(a)
	}
	if got := l.Lost(); got != 2 {
		t.Errorf("%d lines lost before the disk takes any, want 2 of 5", got)
	}
	l.write(&file{path: filepath.Join(t.TempDir(), "none", "log"), size: 1, keep: 2})
	if got := l.Lost(); got != 5 {
		t.Errorf("%d lines lost without a disk, want 5", got)
	}
}

func TestAFullFileGivesWay(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	for _, line := range []string{"one\n", "two\n", "three\n", "four\n", "five\n"} {
		f := &file{path: path, size: 8, keep: 3} // as after a restart
		if _, err := f.Write([]byte(line)); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{"": "five\n", ".1": "four\n", ".2": "three\n"} {
		if got, err := os.ReadFile(path + name); string(got) != want {
			t.Errorf("access.log%s = %q, %v, want %q", name, got, err, want)
		}
	}
	if _, err := os.Stat(path + ".3"); err == nil {
		t.Error("a fourth file is kept")
	}
}

func TestWhatCameBeforeTheEndIsWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	synctest.Test(t, func(t *testing.T) {
		l := New(Choice{Every: 1}, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- l.Run(ctx, path) }()
		for _, key := range []string{"a", "b", "c"} {
			l.Add(&api.Access{Key: key})
			synctest.Wait()
		}
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for line := range strings.Lines(string(text)) {
		var a api.Access
		if err := json.Unmarshal([]byte(line), &a); err != nil {
			t.Fatal(err)
		}
		keys = append(keys, a.Key)
	}
	if !slices.Equal(keys, []string{"a", "b", "c"}) {
		t.Errorf("keys %q", keys)
	}
}

func TestTheFileIsOpenedBeforeTheFirstLine(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, writable := range map[string]bool{"access.log": true, "missing/access.log": false} {
		path := filepath.Join(t.TempDir(), name)
		var warnings bytes.Buffer
		if err := New(Choice{Fails: true}, slog.New(slog.NewTextHandler(&warnings, nil))).Run(ctx, path); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(path); (err == nil) != writable || (warnings.Len() == 0) != writable {
			t.Errorf("%s: %v, with the warnings %q", name, err, &warnings)
		}
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	const key = "a\u009b2Jb\u202ec\u2066d\x7f größe"
	l := New(Choice{Every: 1}, slog.New(slog.DiscardHandler))
	l.Add(&api.Access{Status: 200, Key: key})
	var out bytes.Buffer
	l.write(&out)
	var got api.Access
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got.Key != key || strings.ContainsAny(out.String(), "\u009b\u202e\u2066\x7f") {
		t.Errorf("%q: %v", &out, err)
	}
}
