package object

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// oneUpload is a fake registry with one upload. It also provides the wall clock and the registry time.
type oneUpload struct {
	LifecycleRegistry
	upload    metadata.Upload
	parts     []metadata.Part
	aborted   bool
	receiving bool
	began     time.Time
	jump      time.Duration // advances only the wall clock, as downtime does
	pass      func()
}

func (r *oneUpload) now() time.Time { return time.Now().Add(r.jump) }

func (r *oneUpload) RunningTime() layout.RegistryTime {
	return layout.RegistryTime(time.Since(r.began).Milliseconds())
}

func (r *oneUpload) Buckets(context.Context, metadata.BucketQuery) ([]metadata.Bucket, int, error) {
	return []metadata.Bucket{{Name: "bucket"}}, 1, nil
}

func (r *oneUpload) Uploads(context.Context, string, metadata.ListQuery, string) (metadata.UploadPage, error) {
	return metadata.UploadPage{Uploads: []metadata.Upload{r.upload}}, nil
}

func (r *oneUpload) Parts(context.Context, metadata.UploadRef, int, int) (metadata.PartPage, error) {
	return metadata.PartPage{Parts: r.parts}, nil
}

func (r *oneUpload) AbortUpload(context.Context, metadata.UploadRef) error {
	r.aborted = true
	return nil
}

// receive adds a part whose upload takes the given time.
func (r *oneUpload) receive(took time.Duration) {
	attempt := layout.NewAttemptID(1, r.RunningTime(), 1)
	r.wait(took)
	r.parts = append(r.parts, metadata.Part{Modified: r.now(), Layout: layout.Layout{Attempt: attempt}})
}

// wait lets the time d pass, and runs a pass of the worker every hour.
func (r *oneUpload) wait(d time.Duration) {
	for range d / time.Hour {
		time.Sleep(time.Hour)
		r.pass()
	}
}

func TestIdleUploadsAreAbortedOneDayAfterTheLastActivity(t *testing.T) {
	for name, activity := range map[string]func(*oneUpload){
		"no part":                   func(*oneUpload) {},
		"no part and a clock jump":  func(r *oneUpload) { r.jump = 30 * day },
		"a late part":               func(r *oneUpload) { r.receive(0); r.wait(20 * time.Hour); r.receive(0) },
		"a part that took 20 hours": func(r *oneUpload) { r.receive(20 * time.Hour) },
		"downtime or a clock jump":  func(r *oneUpload) { r.receive(0); r.jump = 30 * day },
		"a long part that failed":   func(r *oneUpload) { r.receiving = true; r.wait(3 * day); r.receiving = false },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &oneUpload{began: time.Now(), upload: metadata.Upload{Created: time.Now()}}
				w := &IdleUploads{
					Registry: r, MaxIdle: day, Receiving: func(context.Context, layout.UploadID) bool { return r.receiving },
					Lifecycle: &Lifecycle{
						Registry: r, Leads: func() bool { return true }, Logger: slog.New(slog.DiscardHandler),
						Agree: func(context.Context) (time.Time, error) { return r.now(), nil },
					},
				}
				r.pass = func() {
					if err := w.Pass(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				activity(r)
				if r.wait(23 * time.Hour); r.aborted {
					t.Fatal("aborted early")
				}
				if r.wait(2 * time.Hour); !r.aborted {
					t.Error("not aborted after 25 hours")
				}
			})
		})
	}
}
