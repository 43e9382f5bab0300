package apitest

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/api/s3"
)

func TestMinIOPaths(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		notReady, checks, lacks := errors.New("starting"), 0, true
		paths := &s3.MinIOPaths{
			Domains:     front.NewDomains([]string{"s3.test"}),
			Ready:       func(context.Context) error { checks++; return notReady },
			LacksBucket: func(context.Context, string) bool { return lacks },
		}
		const passed = 0 // to the S3 API
		want := func(status int, method, host, target string, signed bool) {
			t.Helper()
			r, w, got := httptest.NewRequest(method, target, nil), httptest.NewRecorder(), passed
			if r.Host = host; signed {
				r.Header.Set("Authorization", "AWS4-HMAC-SHA256 x")
			}
			if paths.Serve(w, r) {
				got = w.Code
			}
			if got != status {
				t.Errorf("%s %s%s: status %d, want %d", method, host, target, got, status)
			}
		}
		for _, status := range []int{503, 200} {
			want(200, "GET", "minio:9000", "/minio/health/live", false)
			for _, check := range []string{"ready", "cluster", "cluster/read", "cluster?distributed=true"} {
				want(status, "GET", "s3.test", "/minio/health/"+check, false)
				want(status, "HEAD", "127.0.0.1:9000", "/minio/health/"+check, false)
			}
			notReady = nil
			time.Sleep(time.Second)
		}
		if checks != 2 {
			t.Errorf("%d readiness checks in two seconds", checks)
		}
		want(501, "GET", "s3.test", "/minio/health/cluster?maintenance=true", false)
		want(passed, "GET", "s3.test", "/minio/health/live", true)
		want(passed, "GET", "s3.test", "/minio/health/live?X-Amz-Signature=1", false)
		want(passed, "PUT", "s3.test", "/minio/health/live", false)
		want(passed, "GET", "photos.s3.test", "/minio/health/live", false)
		want(passed, "GET", "s3.test", "/minio/health/other", false)
		want(501, "PUT", "s3.test", "/minio/admin/v3/add-user?accessKey=a", true)
		want(passed, "PUT", "photos.s3.test", "/minio/admin/v3/add-user", true)
		lacks = false
		want(passed, "PUT", "s3.test", "/minio/admin/v3/add-user", true)
	})
}

func TestLivenessCanWaitForTheStart(t *testing.T) {
	starting := errors.New("starting")
	for _, tc := range []struct {
		left   time.Duration
		ready  error
		status int
	}{{time.Hour, starting, 503}, {time.Hour, nil, 200}, {-time.Second, starting, 200}} {
		paths := s3.MinIOPaths{StartingUntil: time.Now().Add(tc.left), Ready: func(context.Context) error { return tc.ready }}
		w := httptest.NewRecorder()
		if !paths.Serve(w, httptest.NewRequest("GET", "/minio/health/live", nil)) || w.Code != tc.status {
			t.Errorf("%+v: status %d", tc, w.Code)
		}
	}
}
