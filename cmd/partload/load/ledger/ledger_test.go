package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/content"
)

var head = Head{Bucket: "b", Prefix: "p/"}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestWhatAReadMayReturn(t *testing.T) {
	// A digit begins the write of that size, 0 deletes; + acknowledges, - refuses, ? leaves
	// open; r begins the read.
	for history, want := range map[string]string{
		"r": "0", "1 r": "01", "1 1+ r": "1", "r 1 1+": "01", "1 1- r": "0",
		"1 1+ 2 2+ r": "2", "1 2 1+ 2+ r": "12", "1 2 2+ 1+ 3 3+ r": "3", "1 1? 2 2+ 3 3+ r": "13",
		"1 1+ r 2 2+ 3 3+ 4 4+": "1234", "1 1+ 0 0+ r": "0", "1 1+ 0 r": "01", "0 0+ 1 1+ r": "1",
	} {
		var m Model
		var r Register
		var read Read
		writes := map[byte]*Write{}
		for step := range strings.FieldsSeq(history) {
			switch {
			case step == "r":
				read = m.Read()
			case step == "0":
				writes['0'] = m.Begin(&r, nil)
			case len(step) == 1:
				writes[step[0]] = m.Begin(&r, content.Object{{Size: int64(step[0] - '0')}})
			default:
				m.End(&r, writes[step[0]], map[byte]End{'+': OK, '-': Refused, '?': Unknown}[step[1]])
			}
		}
		got := ""
		for size := range int64(5) {
			if a := read.Allowed(&r); a.HasSize(size) || size == 0 && a.Absent {
				got += fmt.Sprint(size)
			}
		}
		if got != want {
			t.Errorf("after %q a read may return %q, want %q", history, got, want)
		}
	}
}

func TestARegisterDoesNotGrow(t *testing.T) {
	var m Model
	var r Register
	for range 100 {
		read := m.Read()
		m.End(&r, m.Begin(&r, nil), OK)
		read.Done()
	}
	if len(r.writes) > 2 {
		t.Errorf("%d writes are kept", len(r.writes))
	}
}

// puts returns a ledger in which write n has n bytes and goes to key n modulo keys.
func puts(t testing.TB, writes, keys int) string {
	path := filepath.Join(t.TempDir(), "ledger")
	f := must(Append(path))
	defer f.Close()
	f.Start(head)
	for n := 1; n <= writes; n++ {
		f.End(must(f.Begin(Intent{Do: Put, Key: fmt.Sprint("p/", n%keys), Content: content.Content{Size: int64(n)}})), Outcome{End: OK})
	}
	return path
}

func TestALedgerCutAtAnyByteIsTrueAndGoesOn(t *testing.T) {
	path := puts(t, 4, 1)
	whole := must(os.ReadFile(path))
	for cut := range len(whole) + 1 {
		os.WriteFile(path, whole[:cut], 0o600)
		records := int64(max(0, bytes.Count(whole[:cut], []byte("\n"))-1))
		acknowledged, sent := records/2, (records+1)/2
		check := func(s *State) error {
			a := s.Model.Allowed(entry(s.Objects, "p/0"))
			for n := range int64(5) {
				if may := a.HasSize(n) || n == 0 && a.Absent; may != (n == acknowledged || n == sent) || s.Acknowledged != acknowledged || s.Ambiguous != sent-acknowledged {
					return fmt.Errorf("%+v after %d records", a, records)
				}
			}
			return nil
		}
		f := must(Append(path))
		err := errors.Join(f.Replay(head, 10, check), f.Start(Head{Bucket: "b", Prefix: "q/"}))
		must(f.Begin(Intent{Do: Delete, Key: "q/0"}))
		if err := errors.Join(err, f.Replay(head, 10, check), f.file.Close()); err != nil {
			t.Fatalf("cut at %d: %v", cut, err)
		}
	}
}

func TestALargeLedgerComesInShares(t *testing.T) {
	f := must(Open(puts(t, 300, 100)))
	defer f.Close()
	keys, writes, largest := 0, int64(0), 0
	err := f.Replay(head, 20, func(s *State) error {
		keys, writes, largest = keys+len(s.Objects), writes+s.Acknowledged, max(largest, len(s.Objects))
		return nil
	})
	if err != nil || keys != 100 || writes != 300 || largest > 20 {
		t.Errorf("%d keys, %d writes, %d at a time: %v", keys, writes, largest, err)
	}
}

// replay opens a text as a ledger and reads all of it.
func replay(t *testing.T, text string) error {
	path := filepath.Join(t.TempDir(), "ledger")
	os.WriteFile(path, []byte(text), 0o600)
	f, err := Append(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Replay(head, 1000, func(s *State) error {
		for key := range s.Objects {
			if !strings.HasPrefix(key, head.Prefix) {
				t.Errorf("%q is outside the prefix", key)
			}
		}
		return nil
	})
}

func TestWhatNoCrashExplainsIsRefused(t *testing.T) {
	path := puts(t, 2, 2)
	good := string(must(os.ReadFile(path)))
	for old, with := range map[string]string{good: "my notes", `"ledger":1`: `"ledger":2`, `"p/1"`: `"theirs"`, `"ok"`: `"oh"`, `{"n":1`: `{"n":9`, `"do"`: "\x00"} {
		if replay(t, strings.Replace(good, old, with, 1)) == nil {
			t.Errorf("a ledger with %q is accepted", with)
		}
	}
	defer must(Append(path)).Close()
	if _, err := Open(path); err == nil {
		t.Error("a ledger is read while a run writes it")
	}
}

func FuzzReplay(f *testing.F) {
	f.Add(string(must(os.ReadFile(puts(f, 3, 2)))) + `{"n":4,"do":"complete","key":"p/1","upload":"u","parts":[{"seed":"f","size":1}]}` + "\n")
	f.Fuzz(func(t *testing.T, text string) { replay(t, text) })
}

func TestEachRunIsReplayedFromItsOwnLines(t *testing.T) {
	for _, runs := range []int{10, 100} {
		f, err := Append(filepath.Join(t.TempDir(), "ledger"))
		if err != nil {
			t.Fatal(err)
		}
		for i := range 2 * runs { // each prefix appears twice, as after a cleanup
			prefix := fmt.Sprint(i%runs, "/")
			errStart := f.Start(Head{Bucket: "b", Prefix: prefix})
			n, errBegin := f.Begin(Intent{Do: Put, Key: fmt.Sprint(prefix, i)})
			err = errors.Join(err, errStart, errBegin, f.End(n, Outcome{End: OK}))
		}
		heads, errHeads := f.Heads()
		objects := 0
		for _, h := range heads {
			err = errors.Join(err, f.Replay(h, 100, func(s *State) error { objects += len(s.Objects); return nil }))
		}
		if err := errors.Join(err, errHeads, f.Close()); err != nil || objects != 2*runs || f.linesRead != 2*6*runs {
			t.Errorf("%d runs: %d objects from %d lines: %v", runs, objects, f.linesRead, err)
		}
	}
}
