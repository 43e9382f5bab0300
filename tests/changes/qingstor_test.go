package changes

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// putQingStorSetting stores a setting through the QingStor API of node 1.
func (s site) putQingStorSetting(bucket, name, document string) {
	s.T.Helper()
	resp, err := s.Client(1).Do(s.T.Context(), qsclient.Request{
		Method: "PUT", Bucket: bucket, Query: map[string][]string{name: {""}}, Body: strings.NewReader(document), Size: int64(len(document)),
	})
	s.Must(err)
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		s.T.Fatalf("PUT ?%s: status %d: %s", name, resp.StatusCode, body)
	}
}

// bucketLogs returns the concatenated logs of the bucket "photos", read through node i.
func (s site) bucketLogs(i int, bucket string) (text string) {
	s.T.Helper()
	list, err := s.S3(i).Do(s.T.Context(), "GET", "/"+bucket+"?prefix=in/", "")
	s.Must(err)
	for _, key := range regexp.MustCompile(`<Key>(in/photos-\d{4}(?:-\d\d){3}-\w+\.log)<`).FindAllStringSubmatch(list.Body, -1) {
		file, err := s.S3(i).Do(s.T.Context(), "GET", "/"+bucket+"/"+key[1], "")
		s.Must(err)
		text += file.Body
	}
	return text
}

func TestMirrorAndLogging(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, nodes := range []int{1, 6} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			content := strings.Repeat("from the old site\n", 20_000)
			var downloads atomic.Int64
			source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasPrefix(r.URL.Path, "/old/absent") {
					http.NotFound(w, r)
					return
				}
				downloads.Add(1)
				http.ServeContent(w, r, "a.txt", time.Time{}, strings.NewReader(content))
			}))
			t.Cleanup(source.Close)
			s := startSite(t, nodes, func(c *node.Config) {
				c.FetchHosts, c.FetchPublic = []string{source.Listener.Addr().String()}, netip.Addr.IsLoopback
				c.BucketLogInterval = 100 * time.Millisecond
			})
			for _, bucket := range []string{"photos", "all-logs", "standby"} {
				s.ok("PUT", "/"+bucket, "")
			}
			s.Must(s.Admin(1).MakeReplica(t.Context(), "standby"))
			s.putQingStorSetting("photos", "logging", `{"target_bucket":"all-logs","target_prefix":"in/"}`)
			for _, bucket := range []string{"photos", "standby"} {
				s.putQingStorSetting(bucket, "mirror", `{"source_site":"`+source.URL+`/old/"}`)
			}
			if r := s.do("GET", "/standby/a.txt", ""); r.Status != 404 || downloads.Load() != 0 {
				t.Errorf("a replica responds with %d after %d downloads", r.Status, downloads.Load())
			}
			s.ok("PUT", "/photos?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")

			replies := make([]testnodes.Response, 2*nodes)
			var clients sync.WaitGroup
			for i := range replies {
				clients.Go(func() {
					var err error
					_, _ = s.S3(1+i%nodes).Do(t.Context(), "GET", "/photos?logging", "") // brings the node up to date
					if replies[i], err = s.S3(1+i%nodes).Do(t.Context(), "GET", "/photos/a.txt", ""); err != nil || replies[i].Body != content {
						t.Errorf("client %d: status %d, %d bytes, %v", i, replies[i].Status, len(replies[i].Body), err)
					}
				})
			}
			clients.Wait()
			if n := strings.Count(s.ok("GET", "/photos?versions", "").Body, "<Version>"); n != 1 {
				t.Errorf("concurrent misses stored %d versions", n)
			}

			_, err := s.Admin(1).SetQuota(t.Context(), admin.QuotaChange{QuotaSubject: admin.QuotaSubject{Bucket: "photos"}, Bytes: new(int64(len(content) + 1))})
			s.Must(err)
			if r := s.do("GET", "/photos/b.txt", ""); r.Status != 403 || !strings.Contains(r.Body, "would exceed a quota") {
				t.Errorf("over the quota: %d %.200s", r.Status, r.Body)
			}

			stranger := *s.Client(nodes)
			stranger.SecretAccessKey = "wrong"
			if _, err := stranger.HeadObject(t.Context(), "photos", "guess\nnext"); err == nil {
				t.Error("a wrong signature was accepted")
			}
			replies = append(replies, s.do("GET", "/photos/absent?token=hunter2", "", "Referer", "http://site.test/?token=hunter2"))
			var text string
			s.Await("every request in the logs, once", func() error {
				text = s.bucketLogs(1, "all-logs")
				for _, r := range replies {
					if id := r.Header.Get("X-Amz-Request-Id"); strings.Count(text, " GetObject usr-root "+id+"\n") != 1 {
						return fmt.Errorf("request %s in\n%s", id, text)
					}
				}
				if !strings.Contains(text, `"HEAD /photos/guess%0Anext" 401`) {
					return fmt.Errorf("no refused request in\n%s", text)
				}
				return nil
			})
			if strings.Contains(text, "hunter2") || strings.Contains(text, rootKey.AccessKeyID) {
				t.Errorf("the logs have secrets:\n%s", text)
			}
		})
	}
}

func TestBucketLogsAreWrittenAtShutdown(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			s := startSite(t, nodes, func(c *node.Config) { c.BucketLogInterval = time.Hour })
			s.ok("PUT", "/photos", "")
			s.ok("PUT", "/photos?logging", "<BucketLoggingStatus><LoggingEnabled><TargetBucket>photos</TargetBucket><TargetPrefix>in/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>")
			s.ok("GET", "/photos?logging", "") // brings the node up to date
			id := s.ok("PUT", "/photos/a", "text").Header.Get("X-Amz-Request-Id")
			s.Must(s.Stop(1))
			s.Must(s.Start(1))
			s.WaitReady()
			if text := s.bucketLogs(1, "photos"); !strings.Contains(text, id) || strings.Contains(text, ".log") {
				t.Errorf("want request %s, and no line for the log itself:\n%s", id, text)
			}
		})
	}
}
