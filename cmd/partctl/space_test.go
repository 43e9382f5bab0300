package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
)

func (s *repairSite) awaitOutput(text, line string) {
	s.t.Helper()
	s.cluster.Eventually(text, func() bool {
		_, out, _ := s.run(line)
		return strings.Contains(strings.Join(strings.Fields(out), " "), text)
	})
}

func TestEveryCommandShowsTheSameSpace(t *testing.T) {
	const mib = 1 << 20
	s := startRepairSite(t, 3, 1, layout.Scheme{Data: 2, Parity: 1})
	s.must("gc pause --for 1h")
	s.put("/kept/a", 3*mib)
	s.putEncrypted("/kept/a", mib)
	s.put("/plain/b", 2*mib)
	s.request(http.MethodPut, "/plain/copy", "", "X-Amz-Copy-Source", "/plain/b")
	upload, _ := s.openUpload("/plain/film", s.data(2*mib))
	s.put("/plain/deleted", 6*mib)
	s.awaitOutput("total on drives 21.0 MiB", "space") // all chunks are written
	s.request(http.MethodPut, upload+"&partNumber=1", s.data(4*mib))
	s.request(http.MethodDelete, "/plain/deleted", "")

	s.awaitOutput("parity 5.0 MiB", "space")
	s.want(0, "current objects 5.0 MiB old versions 3.0 MiB incomplete uploads 4.0 MiB = total in buckets 12.0 MiB "+
		"shared or not copied yet -2.0 MiB parity 5.0 MiB being freed 12.0 MiB = total on drives 27.0 MiB", "space")
	s.want(0, "plain 4.0 MiB 0 B 4.0 MiB 8.0 MiB kept 1.0 MiB 3.0 MiB 0 B 4.0 MiB", "space")
	s.want(0, "current objects 1.0 MiB old versions 3.0 MiB incomplete uploads 0 B = total 4.0 MiB", "space kept")
	s.want(1, "bucket not found", "space absent")
	s.want(2, "usage", "space kept plain")
	s.want(0, "8.0 MiB", "bucket list")
	s.want(0, "4.0 MiB", "upload list")

	const inBuckets = "in buckets 12.0 MiB: 5.0 MiB current objects, 3.0 MiB old versions, 4.0 MiB incomplete uploads"
	for _, command := range []string{"status", "overview"} {
		s.awaitOutput(inBuckets+" on drives 27.0 MiB, with 5.0 MiB parity and 12.0 MiB being freed, less 2.0 MiB shared", command)
	}
	s.want(0, inBuckets+" size 10.0 MiB in the backup, without parity", "backup create", s.dir)

	var report spaceReport
	s.cluster.Must(json.Unmarshal([]byte(s.must("space -o json")), &report))
	if u := report.Cluster; u.SharedBytes != 2*mib || u.WritingBytes != 0 {
		t.Errorf("what encryption adds was counted as data: %+v", u)
	}
}

// beginPart sends half of a part to the last node, and returns a function that sends the rest.
func (s *repairSite) beginPart(upload string) (finish func()) {
	body, w := io.Pipe()
	s.t.Cleanup(func() { w.Close() })
	node := s.cluster.S3(s.cluster.Nodes)
	r, err := http.NewRequestWithContext(s.t.Context(), http.MethodPut, node.URL+upload+"&partNumber=2", body)
	s.cluster.Must(err)
	r.ContentLength = 2 << 20
	r.Header.Set("Expect", "100-continue") // the first write then returns only once the node reads the body
	node.Key.Region = "us-east-1"
	node.Key.Sign(r, signature.UnsignedPayload, time.Now())
	result := make(chan error, 1)
	go func() {
		resp, err := (&http.Transport{ExpectContinueTimeout: time.Minute, DisableKeepAlives: true}).RoundTrip(r)
		if err == nil {
			if resp.Body.Close(); resp.StatusCode != http.StatusOK {
				err = fmt.Errorf("the part got %s", resp.Status)
			}
		}
		result <- err
	}()
	w.Write(make([]byte, 1<<20))
	return func() {
		w.Write(make([]byte, 1<<20))
		w.Close()
		s.cluster.Must(<-result)
	}
}

func TestOnlyIdleUploadsAreAborted(t *testing.T) {
	s := startRepairSite(t, 3, 1, layout.Scheme{Data: 2, Parity: 1})
	s.openUpload("/plain/abandoned", "123")
	resumed, _ := s.openUpload("/plain/resumed", "12345")
	slow, _ := s.openUpload("/kept/slow", "1")
	created := time.Now()
	for _, flags := range []string{"--idle-for 0s", "--idle-for=", "--idle-for soon", "--idle-for 1h a b c", "--bucket plain"} {
		s.want(2, "usage", "upload abort --yes "+flags)
	}
	s.want(0, "Aborted 0 uploads and deleted 0 B. Kept 3 uploads (9 B)", "upload abort --idle-for 1h --yes")
	s.cluster.Eventually("all uploads are idle", func() bool {
		s.put("/plain/tick", 0) // advances the registry's time
		return strings.Contains(s.must("upload abort --idle-for 2s"), "Would abort 3 uploads and delete 9 B")
	})
	s.want(0, "Aborted 0 uploads", "upload abort --idle-for 1s --older-than 1h --yes")

	finish := s.beginPart(resumed)
	s.want(0, "Aborted 1 uploads and deleted 3 B. Kept 1 upload (5 B)", "upload abort --idle-for 1s --bucket plain --yes")
	finish()
	s.request(http.MethodPut, slow+"&partNumber=2", "2")
	s.want(0, "Kept 2 uploads", "upload abort --yes --idle-for", time.Since(created).Truncate(time.Millisecond).String())
	list := s.request(http.MethodGet, "/plain?uploads", "").Body
	if strings.Contains(list, "abandoned") || !strings.Contains(list, "resumed") {
		t.Errorf("S3 lists %s", list)
	}
}
