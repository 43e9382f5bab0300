package object

import (
	"io"
	"strings"
	"testing"
)

func TestAReadOfAStubContinuesOnlyWithAMatchingCopy(t *testing.T) {
	const data = "abcdef"
	for fromSource, want := range map[string]string{"": data, "abc": data, "abX": "abX"} {
		r := &stubReader{
			body: io.NopCloser(strings.NewReader(fromSource)), left: int64(len(data)), fail: func(err error) error { return err },
			openCopy: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(data)), nil },
		}
		if got, err := io.ReadAll(r); string(got) != want || (err == nil) != (want == data) {
			t.Errorf("after %q from the source: %q, %v", fromSource, got, err)
		}
	}
}
