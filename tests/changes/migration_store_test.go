package changes

import (
	"cmp"
	"crypto/md5"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// storedVersion is a version or a delete marker of a memoryStore.
type storedVersion struct {
	key, id, data, etag string
	marker              bool
	modified            time.Time
	header              http.Header
}

// memoryStore is a source with one bucket and short pages. It responds to everything but listings,
// reads and the versioning state with 501.
type memoryStore struct {
	versioning     string // the content of the configuration; "" if it was never enabled
	directoryOrder bool   // a/x comes before a-b

	mu       sync.Mutex
	versions []storedVersion // newest first
	written  int
	cut      func(url.Values) bool // chooses listings that report their end instead of a page
}

const (
	storePage    = 4
	storeEnabled = "<Status>Enabled</Status>"
)

func (s *memoryStore) put(key, data string) {
	s.add(storedVersion{key: key, data: data})
}

func (s *memoryStore) add(v storedVersion) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written++
	v.id, v.modified, v.etag = fmt.Sprint("v", s.written), time.Now().UTC().Truncate(time.Microsecond), cmp.Or(v.etag, fmt.Sprintf("%x", md5.Sum([]byte(v.data))))
	if s.versioning == "" {
		v.id = "null"
		s.versions = slices.DeleteFunc(s.versions, func(o storedVersion) bool { return o.key == v.key })
	}
	if s.versioning != "" || !v.marker {
		s.versions = slices.Insert(s.versions, 0, v)
	}
}

func (s *memoryStore) snapshot() []storedVersion {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.versions)
}

func (s *memoryStore) restore(versions []storedVersion) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions = slices.Clone(versions)
}

// cutListings makes the chosen listings end early without an error. chosen is not called concurrently.
func (s *memoryStore) cutListings(chosen func(url.Values) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cut = chosen
}

func continues(q url.Values) bool { return q.Has("continuation-token") || q.Has("version-id-marker") }

func s3Error(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func (s *memoryStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q, key := r.URL.Query(), strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/old"), "/")
	switch {
	case q.Has("list-type"), q.Has("versions"):
		s.list(w, q)
	case q.Has("versioning"):
		fmt.Fprintf(w, "<VersioningConfiguration>%s</VersioningConfiguration>", s.versioning)
	case key == "" || q.Has("tagging") || q.Has("partNumber"):
		s3Error(w, http.StatusNotImplemented, "NotImplemented")
	default:
		all := s.snapshot()
		i := slices.IndexFunc(all, func(v storedVersion) bool { return v.key == key && v.id == cmp.Or(q.Get("versionId"), v.id) })
		switch {
		case i < 0:
			s3Error(w, http.StatusNotFound, "NoSuchKey")
		case all[i].marker:
			s3Error(w, http.StatusMethodNotAllowed, "MethodNotAllowed")
		default:
			maps.Copy(w.Header(), all[i].header)
			w.Header().Set("ETag", strconv.Quote(all[i].etag))
			w.Header().Set("Content-Length", strconv.Itoa(len(all[i].data)))
			http.ServeContent(w, r, "", all[i].modified, strings.NewReader(all[i].data))
		}
	}
}

func (s *memoryStore) rank(name string) string {
	if s.directoryOrder {
		return strings.ReplaceAll(name, "/", "\x00")
	}
	return name
}

func (s *memoryStore) list(w http.ResponseWriter, q url.Values) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.versions)
	if s.cut != nil && s.cut(q) {
		all = nil
	}
	slices.SortStableFunc(all, func(a, b storedVersion) int { return strings.Compare(s.rank(a.key), s.rank(b.key)) })
	prefix, after := q.Get("prefix"), cmp.Or(q.Get("continuation-token"), q.Get("start-after"), q.Get("key-marker"))
	var body, lastName, lastID string
	count, passed := 0, false
	for i, v := range all {
		rest, within := strings.CutPrefix(v.key, prefix)
		name, latest := v.key, i == 0 || all[i-1].key != v.key
		folder, _, grouped := strings.Cut(rest, "/")
		if grouped = grouped && q.Has("delimiter"); grouped {
			name = prefix + folder + "/"
		}
		if !within || s.rank(name) < s.rank(after) || grouped && name == lastName || !q.Has("versions") && (!latest || v.marker) {
			continue
		}
		if name == after && (grouped || !passed) {
			passed = v.id == q.Get("version-id-marker")
			continue
		}
		if count++; count > storePage {
			body += fmt.Sprintf("<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>"+
				"<NextKeyMarker>%[1]s</NextKeyMarker><NextVersionIdMarker>%s</NextVersionIdMarker>", lastName, lastID)
			break
		}
		if lastName, lastID = name, v.id; grouped {
			body += "<CommonPrefixes><Prefix>" + name + "</Prefix></CommonPrefixes>"
		} else {
			body += v.entry(q.Has("versions"), latest)
		}
	}
	fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", body)
}

func (v storedVersion) entry(versions, latest bool) string {
	element, fields := "Contents", fmt.Sprintf("<Size>%d</Size><ETag>%s</ETag>", len(v.data), v.etag)
	if versions {
		if element = "Version"; v.marker {
			element, fields = "DeleteMarker", ""
		}
		fields += fmt.Sprintf("<VersionId>%s</VersionId><IsLatest>%t</IsLatest>", v.id, latest)
	}
	return fmt.Sprintf("<%s><Key>%s</Key><LastModified>%s</LastModified>%s</%[1]s>", element, v.key, v.modified.Format(time.RFC3339Nano), fields)
}

// linesOf describes versions that are newest first, in the order of a listing.
func linesOf(versions []storedVersion) (lines []string) {
	versions = slices.Clone(versions)
	slices.SortStableFunc(versions, func(a, b storedVersion) int { return strings.Compare(a.key, b.key) })
	for _, v := range versions {
		lines = append(lines, fmt.Sprintf("%s %s %t %q", v.key, v.id, v.marker, v.data))
	}
	return lines
}

// stored returns what a client sees in a bucket; with data, it reads every version.
func (b bucketClient) stored(data bool) (all []storedVersion) {
	b.site.T.Helper()
	page, err := b.ListVersions(b.site.T.Context(), "", "")
	b.site.Must(err)
	for _, e := range page.Entries {
		v := storedVersion{key: e.Key, id: e.VersionID, marker: e.DeleteMarker}
		if data && !v.marker {
			v.data = b.ok("GET", v.key, "versionId="+v.id, "").Body
		}
		all = append(all, v)
	}
	return all
}

func (b bucketClient) wantVersions(when string, want []storedVersion) {
	b.site.T.Helper()
	if got, want := linesOf(b.stored(true)), linesOf(want); !slices.Equal(got, want) {
		b.site.T.Fatalf("%s, the bucket has\n%s\nwant\n%s", when, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
