package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// store has buckets that log to the bucket "logs", and keeps what is written there.
type store struct {
	*Log
	buckets map[string]*metadata.BucketPermissions

	mu    sync.Mutex
	files map[string]string
	fail  error // of each Put
	lands bool  // although it fails
}

const setting = `{"target_bucket":"logs","target_prefix":"in/"}`

func newStore(sources ...string) *store {
	s := &store{Log: New(time.Minute, slog.New(slog.DiscardHandler)), files: map[string]string{}, buckets: map[string]*metadata.BucketPermissions{}}
	for _, name := range append(sources, "logs") {
		s.buckets[name] = &metadata.BucketPermissions{Bucket: metadata.Bucket{Name: name, Owner: "usr-1"}, Logging: append([]byte{metadata.SubscriptionForm}, setting...)}
	}
	s.Attach(s, s)
	return s
}

func (s *store) LocalBucketPermissions(name string) (*metadata.BucketPermissions, error) {
	if b := s.buckets[name]; b != nil {
		return b, nil
	}
	return nil, metadata.ErrBucketNotFound
}

func (s *store) Bucket(_ context.Context, name string) (metadata.Bucket, error) {
	b, err := s.LocalBucketPermissions(name)
	if err != nil {
		return metadata.Bucket{}, err
	}
	return b.Bucket, nil
}

func (s *store) Put(_ context.Context, d object.Draft, p object.Payload) (metadata.Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.files[d.Key]; exists && d.If.Kind == metadata.IfAbsent {
		return metadata.Object{}, object.ErrPrecondition
	}
	text, err := io.ReadAll(p.Body)
	if s.fail == nil || s.lands {
		s.files[d.Key] = string(text)
	}
	return metadata.Object{}, errors.Join(err, s.fail)
}

func (s *store) written() (files map[string]string, lines int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range s.files {
		lines += strings.Count(text, "\n")
	}
	return maps.Clone(s.files), lines
}

func request(bucket string) *traffic.Request {
	return &traffic.Request{
		Time: time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC), Client: netip.MustParseAddr("192.0.2.1"), Method: "GET", Bucket: bucket, Key: "a b/c",
		Status: 200, Seconds: 0.0571, BytesOut: 406, Agent: "curl/8 (x)", Op: "get_object", User: "usr-2", AccessKey: "KEY", RequestID: "30ab",
	}
}

func largeRequest(bucket string) *traffic.Request {
	r := request(bucket)
	r.Agent = strings.Repeat("a", maxField)
	return r
}

func TestLine(t *testing.T) {
	r := request("photos")
	const want = `192.0.2.1 - [04/Mar/2026:05:06:07 +0000] "GET /photos/a%20b/c" 200 0.057 0 406 "curl/8 (x)" "-" photos get_object usr-2 30ab` + "\n"
	if got := string(line(r)); got != want {
		t.Errorf("got  %swant %s", got, want)
	}
	hostile := "\" 200 \\\r\n\x1b[2J\xff\u2028?#" + strings.Repeat("\n", 64<<10)
	r.Method, r.Key, r.VersionID, r.Agent, r.User = hostile, hostile, hostile, hostile, ""
	form := regexp.MustCompile(`^\S+ - \[[^\]]+\] "[!#-~]+ [!#-~]+" 200 \S+ 0 406 "[ !#-~]+" "-" photos get_object - 30ab\n$`)
	if got := line(r); !form.Match(got) || len(got) > 16<<10 {
		t.Errorf("%d bytes: %.300q", len(got), got)
	}
}

func TestFilesAreWrittenByTimeAndSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore("photos")
		go s.Run(t.Context())
		nextHour := request("photos")
		nextHour.Time = nextHour.Time.Add(time.Hour)
		for _, r := range []*traffic.Request{request("photos"), request("photos"), nextHour, request("logs")} {
			s.Add(r)
		}
		time.Sleep(time.Minute + time.Second)
		files, lines := s.written()
		if len(files) != 3 || lines != 4 {
			t.Fatalf("after one interval: %q", files)
		}
		for key := range files {
			if !regexp.MustCompile(`^in/(photos-2026-03-04-0[56]|logs-2026-03-04-05)-\w{16}\.log$`).MatchString(key) {
				t.Errorf("key %q", key)
			}
		}
		for range fileBytes / maxField {
			s.Add(largeRequest("photos"))
		}
		synctest.Wait()
		if files, _ := s.written(); len(files) != 4 {
			t.Errorf("%d files after one became full", len(files))
		}
	})
}

func TestOtherBucketsCostNoMemory(t *testing.T) {
	s := newStore("plain", "old")
	s.buckets["plain"].Logging, s.buckets["old"].Logging = nil, []byte(setting)
	for _, name := range []string{"", "missing", "plain", "old"} {
		r := request(name)
		if n := testing.AllocsPerRun(10, func() { s.Add(r) }); n != 0 || s.total != 0 {
			t.Errorf("bucket %q: %v allocations, %d bytes buffered", name, n, s.total)
		}
	}
}

func TestOverflowIsBoundedAndCounted(t *testing.T) {
	busy := []string{"a", "b", "c", "d", "e"}
	s := newStore(busy...)
	text := append([]byte(strings.Repeat("x", 256<<10)), '\n')
	for i, name := range busy {
		for s.append(series{bucket: name, owner: "usr-1", setting: string(s.buckets[name].Logging)}, text) {
		}
		if held := s.held[name]; held > bucketBytes || s.total > totalBytes || i < 4 && held < bucketBytes-2*len(text) {
			t.Fatalf("bucket %s holds %d of %d bytes", name, held, s.total)
		}
	}
	s.Flush(t.Context())
	if s.total != 0 || len(s.held) != 0 {
		t.Fatalf("%d bytes are held after a flush", s.total)
	}
	clear(s.files)
	const sent = bucketBytes / maxField
	for r, i := largeRequest("a"), 0; i < sent; i++ {
		s.Add(r)
	}
	s.Flush(t.Context())
	if _, lines := s.written(); s.Dropped() == 0 || int64(lines)+s.Dropped() != sent {
		t.Errorf("%d written and %d dropped of %d", lines, s.Dropped(), sent)
	}
}

func TestWritesThatFail(t *testing.T) {
	for name, c := range map[string]struct {
		spoil    func(*store)
		failures int // intervals before Put works again
		written  int
	}{
		"brief outage":    {func(s *store) { s.fail = metadata.ErrUnavailable }, maxAttempts - 1, 1},
		"long outage":     {func(s *store) { s.fail = metadata.ErrUnavailable }, maxAttempts, 0},
		"lost response":   {func(s *store) { s.fail, s.lands = metadata.ErrUnavailable, true }, 1, 1},
		"quota":           {func(s *store) { s.fail = fmt.Errorf("put: %w", metadata.ErrQuotaExceeded) }, 1, 0},
		"deleted target":  {func(s *store) { delete(s.buckets, "logs") }, 1, 0},
		"different owner": {func(s *store) { s.buckets["logs"].Owner = "usr-2" }, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStore("photos")
				s.Add(request("photos"))
				c.spoil(s)
				go s.Run(t.Context())
				time.Sleep(time.Duration(c.failures)*time.Minute + time.Second)
				s.mu.Lock()
				s.fail = nil
				s.mu.Unlock()
				synctest.Sleep(time.Hour)
				if _, lines := s.written(); lines != c.written || s.Dropped() != int64(1-c.written) || s.total != 0 {
					t.Errorf("%d written, %d dropped, %d bytes held", lines, s.Dropped(), s.total)
				}
			})
		})
	}
}
