package backup

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
)

// target addresses a version, or the upload of a part.
func (it item) target() string {
	if it.upload != "" {
		return it.path + "?uploadId=" + url.QueryEscape(it.upload)
	}
	return it.path + "?versionId=" + url.QueryEscape(it.version)
}

func describeHeaders(h http.Header) string {
	var values []string
	for _, name := range []string{
		"Last-Modified", "X-Amz-Meta-Change", "X-Amz-Server-Side-Encryption", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id",
		"X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Retain-Until-Date", "X-Amz-Object-Lock-Legal-Hold",
	} {
		values = append(values, h.Get(name))
	}
	return fmt.Sprintf("%q", values)
}

type listing struct {
	IsTruncated                         bool
	Version, DeleteMarker, Upload, Part []struct {
		Key, ETag  string
		Version    string `xml:"VersionId"`
		Upload     string `xml:"UploadId"`
		PartNumber int
	}
}

func (s *site) list(target string) (l listing) {
	r, err := s.S3(s.Nodes()).OK(s.T.Context(), http.MethodGet, target, "")
	s.Must(err)
	s.Must(xml.Unmarshal([]byte(r.Body), &l))
	if l.IsTruncated {
		s.T.Fatalf("%s has more than one page", target)
	}
	return l
}

// download accepts only the whole object, or 503.
func (s *site) download(target string) content {
	r, err := s.S3(s.Nodes()).Do(s.T.Context(), http.MethodGet, target, "")
	s.Must(err, target)
	if r.Status == http.StatusServiceUnavailable {
		return unavailable
	}
	if r.Status != http.StatusOK {
		s.T.Fatalf("GET %s: status %d: %s", target, r.Status, r.Body)
	}
	return content{r.Body, r.Header.Get("ETag"), describeHeaders(r.Header)}
}

// observe lists and downloads everything through the last node.
func (s *site) observe() state {
	found := state{}
	for _, bucket := range buckets {
		folder := "/" + bucket + "/"
		versions := s.list(folder + "?versions")
		for _, v := range versions.Version {
			it := item{path: folder + v.Key, version: v.Version}
			found[it] = s.download(it.target())
		}
		for _, v := range versions.DeleteMarker {
			found[item{path: folder + v.Key, version: v.Version}] = deleteMarker
		}
		for _, u := range s.list(folder + "?uploads").Upload {
			it := item{path: folder + u.Key, upload: u.Upload}
			found[it] = content{}
			for _, p := range s.list(it.target()).Part {
				it.part = p.PartNumber
				found[it] = content{etag: p.ETag}
			}
		}
	}
	return found
}

// checkOpenUploads completes each upload with the first of its given parts, and compares the data.
func (s *site) checkOpenUploads(want state, parts []item) {
	completed := map[string]bool{}
	for _, it := range parts {
		if completed[it.upload] {
			continue
		}
		completed[it.upload] = true
		_, err := s.S3(1).OK(s.T.Context(), http.MethodPost, it.target(), completion(it, want[it]))
		s.Must(err)
		if got := s.download(it.path); got.body != want[it].body {
			s.T.Errorf("%+v: got %s, want %s", it, got, want[it])
		}
	}
	if len(completed) == 0 {
		s.T.Error("no open upload was checked")
	}
}
