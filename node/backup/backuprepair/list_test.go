package backuprepair

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func FuzzCursor(f *testing.F) {
	for _, number := range []string{".0", ".10000", ".65536", ".-1", ""} {
		f.Add(layout.UploadID{1}.String() + number)
	}
	f.Fuzz(func(t *testing.T, text string) {
		last, err := parseCursor(text)
		if last == nil {
			if text != "" && !errors.Is(err, admin.ErrInvalid) {
				t.Fatalf("%q: %v", text, err)
			}
			return
		}
		if again, err := parseCursor(cursorAfter(*last)); err != nil || again.Upload != last.Upload || again.Number != last.Number {
			t.Fatalf("%q: %v, %v", text, again, err)
		}
	})
}
