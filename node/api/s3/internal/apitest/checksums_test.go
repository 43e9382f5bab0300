package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/checksum"
)

const checksumMode = "X-Amz-Checksum-Mode: ENABLED"

func sumOf(a checksum.Algorithm, payload string) string {
	h := a.New()
	h.Write([]byte(payload))
	return checksum.Encode(h.Sum(nil))
}

// sums is the checksums of an answer, with their type.
func (a answer) sums() string {
	var all []string
	for sum := checksum.CRC32; sum.Known(); sum++ {
		if value := a.header.Get("X-Amz-Checksum-" + sum.String()); value != "" {
			all = append(all, sum.String()+" "+value)
		}
	}
	return strings.TrimSpace(strings.Join(all, " ") + " " + a.header.Get("X-Amz-Checksum-Type"))
}

// A client's checksum is returned on request when the whole object is read.
func TestChecksumsAreKept(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for sum := checksum.CRC32; sum.Known(); sum++ {
		for _, payload := range []string{"", "payload"} {
			said := sum.String() + " " + sumOf(sum, payload) + " FULL_OBJECT"
			put := s.must(request{method: "PUT", target: "/bucket/object", body: payload, header: []string{"X-Amz-Checksum-" + sum.String() + ": " + sumOf(sum, payload)}}, 200)
			get := s.must(request{target: "/bucket/object", header: []string{checksumMode}}, 200)
			if put.sums() != said || get.sums() != said {
				t.Errorf("%v of %q: PUT says %q and GET %q; want %q", sum, payload, put.sums(), get.sums(), said)
			}
		}
	}
	s.must(request{method: "PUT", target: "/bucket/object", body: "hello", header: []string{"X-Amz-Checksum-Crc32: NhCmhg=="}}, 200)
	s.must(request{method: "PUT", target: "/bucket/plain", body: "hello"}, 200)
	copied := func(target string, header ...string) {
		t.Helper()
		s.must(request{method: "PUT", target: target, header: append(header, "X-Amz-Copy-Source: bucket/object")}, 200)
	}
	copied("/bucket/copy")
	copied("/bucket/other", "X-Amz-Checksum-Algorithm: SHA1")
	s.refuses(request{method: "PUT", target: "/bucket/none", header: []string{"X-Amz-Copy-Source: bucket/object", "X-Amz-Checksum-Algorithm: SHA0"}}, 400, "InvalidRequest")
	for _, tc := range []struct {
		key    string
		header string
		status int
		want   string
	}{
		{"object", checksumMode, 200, "CRC32 NhCmhg== FULL_OBJECT"},
		{"object", "X-Amz-Checksum-Mode: ", 200, ""},
		{"object?partNumber=1", checksumMode, 206, "CRC32 NhCmhg== FULL_OBJECT"},
		{"plain", checksumMode, 200, "CRC64NVME M3eFcAZSQlc= FULL_OBJECT"},
		{"copy", checksumMode, 200, "CRC32 NhCmhg== FULL_OBJECT"},
		{"other", checksumMode, 200, "SHA1 qvTGHdzF6KLavt4PO0gs2a6pQ00= FULL_OBJECT"},
	} {
		for _, method := range []string{"GET", "HEAD"} {
			if got := s.must(request{method: method, target: "/bucket/" + tc.key, header: []string{tc.header}}, tc.status).sums(); got != tc.want {
				t.Errorf("%s %s, %s: %q, want %q", method, tc.key, tc.header, got, tc.want)
			}
		}
	}
	if got := s.must(request{target: "/bucket/object", header: []string{checksumMode, "Range: bytes=0-"}}, 206).sums(); got != "" {
		t.Errorf("a range has the checksum %q", got)
	}
	if list := s.must(request{target: "/bucket"}, 200).body; strings.Count(list, "<ChecksumAlgorithm>CRC32</ChecksumAlgorithm><ChecksumType>FULL_OBJECT</ChecksumType>") != 2 {
		t.Error(list)
	}
}

// A completed upload has the requested checksum, whether the client or the server computed those of its parts. A
// checksum that the client declares is verified.
func TestChecksumsOfUploads(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	pieces := []string{strings.Repeat("a", 4<<20), "tail"}
	whole := strings.Join(pieces, "")
	s.must(request{method: "PUT", target: "/bucket/source", body: pieces[1]}, 200)
	for _, tc := range []struct {
		sum       checksum.Algorithm
		kind      string // that is asked for
		composite bool
	}{
		{checksum.CRC32, "", true},
		{checksum.CRC32C, "FULL_OBJECT", false},
		{checksum.SHA512, "", true},
		{checksum.XXHASH128, "", true},
	} {
		t.Run(fmt.Sprint(tc.sum, tc.kind), func(t *testing.T) {
			s.T = t
			name := "X-Amz-Checksum-" + tc.sum.String()
			want, kind := sumOf(tc.sum, whole), "FULL_OBJECT"
			if tc.composite {
				var parts []checksum.Part
				for _, piece := range pieces {
					sum, _ := tc.sum.Decode(sumOf(tc.sum, piece))
					parts = append(parts, checksum.Part{Sum: sum})
				}
				want, kind = checksum.Encode(tc.sum.Composite(parts))+"-2", "COMPOSITE"
			}
			checksumHeader := []string{"X-Amz-Checksum-Algorithm: " + tc.sum.String()}
			if tc.kind != "" {
				checksumHeader = append(checksumHeader, "X-Amz-Checksum-Type: "+tc.kind)
			}
			created := s.must(request{method: "POST", target: "/bucket/object?uploads", header: checksumHeader}, 200)
			if got := created.header; got.Get("X-Amz-Checksum-Algorithm") != tc.sum.String() || got.Get("X-Amz-Checksum-Type") != kind {
				t.Errorf("the upload is to have %v", got)
			}
			upload := "/bucket/object?uploadId=" + decode[createdUpload](t, created).ID

			first := s.must(request{method: "PUT", target: upload + "&partNumber=1", body: pieces[0], header: []string{name + ": " + sumOf(tc.sum, pieces[0])}}, 200)
			if got, want := s.must(request{method: "PUT", target: upload + "&partNumber=7", body: "plain"}, 200).sums(), tc.sum.String()+" "+sumOf(tc.sum, "plain"); got != want {
				t.Errorf("a part without a checksum got %q, want %q", got, want)
			}
			last := s.must(request{method: "PUT", target: upload + "&partNumber=7", header: []string{"X-Amz-Copy-Source: bucket/source"}}, 200)
			s.refuses(request{method: "PUT", target: upload + "&partNumber=8", body: "hello", header: []string{"X-Amz-Checksum-Md5: " + sumOf(checksum.MD5, "hello")}}, 400, "InvalidRequest")

			element := func(piece string) string {
				return fmt.Sprintf("<Checksum%v>%s</Checksum%v>", tc.sum, sumOf(tc.sum, piece), tc.sum)
			}
			if !strings.Contains(last.body, element(pieces[1])) {
				t.Error(last.body)
			}
			list := s.must(request{target: upload}, 200).body
			for _, want := range []string{element(pieces[0]), element(pieces[1]), "<ChecksumAlgorithm>" + tc.sum.String(), "<ChecksumType>" + kind} {
				if !strings.Contains(list, want) {
					t.Errorf("no %s in %s", want, list)
				}
			}
			if uploads := s.must(request{target: "/bucket?uploads"}, 200).body; !strings.Contains(uploads, "<ChecksumType>"+kind) {
				t.Error(uploads)
			}

			complete := func(claim string, header ...string) request {
				body := fmt.Sprintf("<Part><PartNumber>1</PartNumber><ETag>%s</ETag>%s</Part>", first.header.Get("ETag"), element(claim)) +
					fmt.Sprintf("<Part><PartNumber>7</PartNumber><ETag>%s</ETag></Part>", decode[struct{ ETag string }](t, last).ETag)
				return request{method: "POST", target: upload, body: "<CompleteMultipartUpload>" + body + "</CompleteMultipartUpload>", header: header}
			}
			other := map[string]string{"FULL_OBJECT": "COMPOSITE", "COMPOSITE": "FULL_OBJECT"}[kind]
			s.refuses(complete("another"), 400, "InvalidPart")
			s.refuses(complete(pieces[0], name+": "+sumOf(tc.sum, "another")), 400, "BadDigest")
			s.refuses(complete(pieces[0], "X-Amz-Checksum-Md5: "+sumOf(checksum.MD5, whole)), 400, "InvalidRequest")
			s.refuses(complete(pieces[0], "X-Amz-Checksum-Type: "+other), 400, "InvalidRequest")
			s.refuses(complete(pieces[0], "X-Amz-Mp-Object-Size: 5"), 400, "InvalidRequest")
			good := complete(pieces[0], name+": "+want, "X-Amz-Checksum-Type: "+kind, fmt.Sprint("X-Amz-Mp-Object-Size: ", len(whole)))
			said := fmt.Sprintf("<Checksum%v>%s</Checksum%v><ChecksumType>%s</ChecksumType>", tc.sum, want, tc.sum, kind)
			for range 2 { // an answer may be lost
				if a := s.must(good, 200); !strings.Contains(a.body, said) {
					t.Errorf("no %s in %s", said, a.body)
				}
			}
			if got := s.must(request{method: "HEAD", target: "/bucket/object", header: []string{"X-Amz-Checksum-Mode: ENABLED"}}, 200).sums(); got != tc.sum.String()+" "+want+" "+kind {
				t.Errorf("HEAD says %q", got)
			}

			s.refuses(complete(pieces[0], name+": "+sumOf(tc.sum, "another")), 400, "BadDigest") // also on a retry
			for i, piece := range pieces {
				for _, method := range []string{"GET", "HEAD"} {
					got := s.must(request{method: method, target: fmt.Sprint("/bucket/object?partNumber=", i+1), header: []string{checksumMode}}, 206).sums()
					if want := tc.sum.String() + " " + sumOf(tc.sum, piece) + " " + kind; got != want {
						t.Errorf("%s of part %d: %q, want %q", method, i+1, got, want)
					}
				}
			}

			attributes := func(wanted string, header ...string) string {
				return s.must(request{target: "/bucket/object?attributes", header: append(header, "X-Amz-Object-Attributes: "+wanted)}, 200).body
			}
			if got := attributes("Checksum"); !strings.Contains(got, "<Checksum>"+said+"</Checksum>") {
				t.Error(got)
			}
			for i, piece := range pieces { // a page each
				page := attributes("ETag, ObjectParts", "X-Amz-Max-Parts: 1", fmt.Sprint("X-Amz-Part-Number-Marker: ", i))
				want := fmt.Sprintf("<ObjectParts><PartsCount>2</PartsCount><PartNumberMarker>%d</PartNumberMarker><NextPartNumberMarker>%d</NextPartNumberMarker><MaxParts>1</MaxParts>", i, i+1) +
					fmt.Sprintf("<IsTruncated>%v</IsTruncated><Part><PartNumber>%d</PartNumber><Size>%d</Size>%s</Part></ObjectParts>", i == 0, i+1, len(piece), element(piece))
				if !strings.Contains(page, want) {
					t.Errorf("no %s in %s", want, page)
				}
			}
		})
	}
}

// An upload without a checksum verifies those of its parts, and its object has none.
func TestPartsMayHaveChecksumsAlone(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	upload := "/bucket/object?uploadId=" + decode[createdUpload](t, s.must(request{method: "POST", target: "/bucket/object?uploads"}, 200)).ID
	part := request{method: "PUT", target: upload + "&partNumber=1", body: "hello", header: []string{"X-Amz-Checksum-Crc32: AAAAAA=="}}
	s.refuses(part, 400, "BadDigest")
	part.header = []string{"X-Amz-Checksum-Crc32: NhCmhg=="}
	etag := s.must(part, 200).header.Get("ETag")
	complete := request{method: "POST", target: upload, body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag + "</ETag></Part></CompleteMultipartUpload>"}
	complete.header = []string{"X-Amz-Checksum-Crc32: AAAAAA=="}
	s.refuses(complete, 400, "BadDigest")
	complete.header = []string{"X-Amz-Checksum-Crc32: NhCmhg=="}
	if a := s.must(complete, 200); strings.Contains(a.body, "Checksum") {
		t.Error(a.body)
	}
	for _, checksumHeader := range []string{"Algorithm: XXHASH", "Type: COMPOSITE", "Algorithm: XXHASH32"} {
		s.refuses(request{method: "POST", target: "/bucket/object?uploads", header: []string{"X-Amz-Checksum-" + checksumHeader}}, 400, "InvalidRequest")
	}
	for algorithm, kind := range map[string]string{"SHA1": "FULL_OBJECT", "XXHASH3": "FULL_OBJECT", "CRC64NVME": "COMPOSITE", "CRC32": "HALF"} {
		s.refuses(request{method: "POST", target: "/bucket/object?uploads", header: []string{"X-Amz-Checksum-Algorithm: " + algorithm, "X-Amz-Checksum-Type: " + kind}}, 400, "InvalidRequest")
	}
}
