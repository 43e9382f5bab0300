package apitest

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

var rangeParts = flag.Int("range-parts", 10_000, "parts of the large object in BenchmarkRange")

// appendParts adds parts to an appendable object that has the given content, and returns the new
// content. Unlike those of a multipart upload, these parts may be small.
func (s *server) appendParts(target, content string, parts, size int) string {
	all := []byte(content)
	for range parts {
		part := strings.Repeat(fmt.Sprintf("%15d\n", len(all)), size/16)
		a := s.askQingStor(request{method: "POST", target: fmt.Sprintf("%s?append&position=%d", target, len(all)), body: part})
		if a.status != 200 {
			s.T.Fatalf("append: %d %s", a.status, a.body)
		}
		all = append(all, part...)
	}
	return string(all)
}

func TestRangesOfAnObjectWithManyParts(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	content := ""
	for range 2 { // cached offsets must not outlive an append
		content = s.appendParts("/bucket/a", content, 6, 160)
		for header, want := range map[string]string{
			"0-0": content[:1], "159-160": content[159:161], "160-319": content[160:320], "300-800": content[300:801],
			"-170": content[len(content)-170:], "500-": content[500:], "0-99999": content,
		} {
			r := request{method: "GET", target: "/bucket/a", header: []string{"Range: bytes=" + header}}
			for api, a := range map[string]answer{"S3": s.do(r), "QingStor": s.askQingStor(r)} {
				if a.status != 206 || a.body != want {
					t.Errorf("%s, range %s: %d %q, want %q", api, header, a.status, a.body, want)
				}
			}
		}
	}
	stale := request{method: "GET", target: "/bucket/a", header: []string{"Range: bytes=200-210", `If-Range: "other"`}}
	if s.must(stale, 200).body != content || s.askQingStor(stale).body != content {
		t.Error("a range that If-Range rules out did not return the whole object")
	}
	s.must(request{target: "/bucket/a", header: []string{"Range: bytes=99999-"}}, 416)
	s.must(request{target: "/bucket/a?partNumber=13"}, 416)
	if a := s.must(request{target: "/bucket/a?partNumber=7"}, 206); a.body != content[960:1120] || a.header.Get("X-Amz-Mp-Parts-Count") != "12" {
		t.Errorf("part 7: %q, %v", a.body, a.header)
	}
	if got := s.must(request{method: "HEAD", target: "/bucket/a?partNumber=12"}, 206).header.Get("Content-Range"); got != "bytes 1760-1919/1920" {
		t.Errorf("HEAD of part 12: %q", got)
	}

	id := decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/b?uploads"}, 200)).ID
	copied := decode[struct{ ETag string }](t, s.must(request{method: "PUT", target: "/bucket/b?partNumber=1&uploadId=" + id,
		header: []string{"X-Amz-Copy-Source: /bucket/a", "X-Amz-Copy-Source-Range: bytes=700-1300"}}, 200))
	s.must(request{method: "POST", target: "/bucket/b?uploadId=" + id,
		body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + copied.ETag + "</ETag></Part></CompleteMultipartUpload>"}, 200)
	if got := s.must(request{target: "/bucket/b"}, 200).body; got != content[700:1301] {
		t.Errorf("the copied range is %q", got)
	}
}

// BenchmarkRange compares the CPU time of reading 1 KiB at a random place in an object of
// -range-parts parts and in one of 2 parts. There are many of the latter, so that the same share of
// their chunks is on other nodes. The time includes the client and three nodes.
func BenchmarkRange(b *testing.B) {
	const size = 4096
	s := newServer(b)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	parts, objects := [2]int{2, *rangeParts}, [2]int{200, 1}
	for i, n := range parts {
		for o := range objects[i] {
			s.appendParts(fmt.Sprintf("/bucket/%d-%d", i, o), "", n, size)
		}
	}
	for api, ask := range map[string]func(request) answer{"S3": s.do, "QingStor": s.askQingStor} {
		b.Run(api, func(b *testing.B) {
			read := func(i, object, part int) {
				header := []string{fmt.Sprintf("Range: bytes=%d-%d", part*size, part*size+1023)}
				if a := ask(request{method: "GET", target: fmt.Sprintf("/bucket/%d-%d", i, object), header: header}); len(a.body) != 1024 {
					b.Fatalf("%d %s", a.status, a.body)
				}
			}
			// Writes bypass the page cache. Without this pass, most reads of the large object would
			// go to the drive, and few reads of the small ones.
			for i := range parts {
				for n := range objects[i] * parts[i] {
					read(i, n/parts[i], n%parts[i])
				}
			}
			var spent [2]time.Duration
			for b.Loop() {
				for _, i := range []int{0, 1, 1, 0} {
					spent[i] += cpuTime(b, func() {
						for range 25 {
							read(i, rand.IntN(objects[i]), rand.IntN(parts[i]))
						}
					})
				}
			}
			b.ReportMetric(float64(spent[1].Microseconds())/float64(50*b.N), "cpu-us/range")
			b.ReportMetric(spent[1].Seconds()/spent[0].Seconds(), "ratio")
		})
	}
}
