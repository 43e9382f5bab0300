package front

import (
	"errors"
	"io"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// dripping is a reader that returns one byte every ten seconds.
type dripping struct{ left int }

func (t *dripping) Read(p []byte) (int, error) {
	if t.left--; t.left < 0 {
		return 0, io.EOF
	}
	time.Sleep(10 * time.Second)
	return copy(p, " "), nil
}

func TestADocumentHasATimeLimitAndAPayloadHasNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body := func(bytes int) *Body { return NewBody(httptest.NewRequest("PUT", "/", &dripping{bytes}), 1000) }
		if _, err := body(5).All(1000); err != nil {
			t.Errorf("a document in 50 s: %v", err)
		}
		if _, err := body(100).All(1000); !errors.Is(err, ErrSlowDocument) {
			t.Errorf("a document in 1000 s: %v", err)
		}
		if _, err := io.ReadAll(body(100)); err != nil {
			t.Errorf("a payload in 1000 s: %v", err)
		}
	})
}
