package released

import (
	"bufio"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

var readers = flag.String("readers", "", "reader programs of releases, as a comma-separated `list` of VERSION=PATH; set by tests/released")

// Reader is a program of an earlier release that is asked what it makes of bytes.
// tests/released/testdata/reader-N has what was added to the release for that.
type Reader struct {
	Version int // of a cluster, the newest that the release knows

	t    testing.TB
	to   io.Writer
	from *bufio.Reader
}

// Beside runs a test beside each release that tests/released gives a program of; without
// any it is skipped.
func Beside(t *testing.T, test func(*testing.T, *Reader)) {
	t.Helper()
	if *readers == "" {
		t.Skip("helper: only beside earlier releases; see tests/released")
	}
	for entry := range strings.SplitSeq(*readers, ",") {
		number, program, found := strings.Cut(entry, "=")
		version, err := strconv.Atoi(number)
		if !found || err != nil || version < 1 {
			t.Fatalf("-readers: %q is not VERSION=PATH", entry)
		}
		t.Run(fmt.Sprint("release ", version), func(t *testing.T) {
			t.Parallel()
			r := startReader(t, program)
			r.Version = version
			test(t, r)
		})
	}
}

func startReader(t *testing.T, program string) *Reader {
	t.Helper()
	cmd := exec.Command(program)
	cmd.Stderr = os.Stderr
	to, errIn := cmd.StdinPipe()
	from, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(to.Close(), cmd.Wait()); err != nil {
			t.Errorf("the release ended: %v", err)
		}
	})
	return &Reader{t: t, to: to, from: bufio.NewReader(from)}
}

// Ask returns the answer to a question, which may be an error.
//
//	question  length of the name, name, length (4 bytes, little-endian), bytes
//	answer    0, or 1 for an error, length, bytes
func (r *Reader) Ask(question string, about []byte) ([]byte, error) {
	r.t.Helper()
	b := append([]byte{byte(len(question))}, question...)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(about)))
	if _, err := r.to.Write(append(b, about...)); err != nil {
		r.t.Fatal(err)
	}
	var head [5]byte
	if _, err := io.ReadFull(r.from, head[:]); err != nil {
		r.t.Fatalf("%s: the release ended: %v", question, err)
	}
	answer := make([]byte, binary.LittleEndian.Uint32(head[1:]))
	if _, err := io.ReadFull(r.from, answer); err != nil {
		r.t.Fatal(err)
	}
	if head[0] != 0 {
		return nil, fmt.Errorf("%s: the release says: %s", question, answer)
	}
	return answer, nil
}

// Repeats has the release read a value and write it again, which must change nothing.
func (r *Reader) Repeats(question string, encoded []byte) {
	r.t.Helper()
	if again, err := r.Ask(question, encoded); err != nil || string(again) != string(encoded) {
		r.t.Errorf("%s of %x is read as %x: %v", question, encoded, again, err)
	}
}
