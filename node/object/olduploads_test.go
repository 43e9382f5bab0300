package object

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testsetting"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
)

func TestUploadsAreAbortedOnlyByTheCurrentLimit(t *testing.T) {
	for name, run := range map[string]func(context.Context, *Lifecycle, *oneUpload, tunable.Duration){
		"age": func(ctx context.Context, l *Lifecycle, _ *oneUpload, limit tunable.Duration) {
			l.LiveMaxAge = limit
			l.followMaxAge(ctx, time.Minute)
		},
		"idle": func(ctx context.Context, l *Lifecycle, r *oneUpload, limit tunable.Duration) {
			w := IdleUploads{Lifecycle: l, Registry: r, LiveMaxIdle: limit, Receiving: func(context.Context, layout.UploadID) bool { return false }}
			w.Run(ctx)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, limit := &oneUpload{began: time.Now(), upload: metadata.Upload{Created: time.Now()}}, testsetting.New(time.Hour)
			r.receive(0)
			l := &Lifecycle{
				Registry: r, Leads: func() bool { return true }, Logger: slog.New(slog.DiscardHandler),
				Agree: func(context.Context) (time.Time, error) { return r.now(), nil },
			}
			abortsWithin := func(d time.Duration) bool {
				ctx, cancel := context.WithTimeout(t.Context(), d)
				defer cancel()
				run(ctx, l, r, limit.Value())
				return r.aborted
			}
			for _, failure := range []error{metadata.ErrUnavailable, nil} {
				if limit.SetUnnoticed(0, failure); abortsWithin(day) {
					t.Fatalf("%s: aborted by a limit that was removed (%v)", name, failure)
				}
			}
			time.AfterFunc(time.Second, func() { limit.Set(day) })
			if !abortsWithin(2 * time.Second) {
				t.Errorf("%s: a new limit does not apply at once", name)
			}
		})
	}
}
