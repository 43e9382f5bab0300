package takeover

import (
	"encoding/xml"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/test/testnodes"
)

// entry is a version or delete marker in a listing.
type entry struct {
	Key       string
	VersionID string `xml:"VersionId"`
	ETag      string
	IsLatest  bool
}

// list returns the entries of a bucket by key, and records whether the node serves the bucket.
func (r *run) list(b *bucket) map[string][]entry {
	var got testnodes.Response
	r.node.await("bucket "+b.name+" is indexed", func() (err error) {
		got, err = r.node.s3.OK(r.t.Context(), http.MethodGet, "/"+b.name+"?versions", "")
		if got.Status == http.StatusNotFound {
			return nil
		}
		return err
	})
	b.served = got.Status == http.StatusOK
	var page struct{ Version, DeleteMarker []entry }
	must(r.t, xml.Unmarshal([]byte(got.Body), &page))
	entries := map[string][]entry{}
	for _, e := range append(page.Version, page.DeleteMarker...) {
		entries[e.Key] = append(entries[e.Key], e)
	}
	return entries
}

// target returns the path and query of a request for the version.
func (v *version) target() string {
	if v.id == nullID {
		return "/" + v.key.String()
	}
	return "/" + v.key.String() + "?versionId=" + v.id
}

func (r *run) request(method, target, body string) testnodes.Response {
	got, err := r.node.s3.OK(r.t.Context(), method, target, body)
	must(r.t, err)
	return got
}

func (r *run) servedBuckets() []*bucket {
	return where(r.ledger.buckets, func(b *bucket) bool { return b.served })
}

// clientsWrite uploads, overwrites and deletes a few objects through the node.
func (r *run) clientsWrite() {
	for _, b := range r.servedBuckets() {
		for range 1 + r.rand.IntN(3) {
			k := r.chooseKey(b)
			served := where(k.versions, func(v *version) bool { return v.served })
			switch choice := r.rand.IntN(6); {
			case choice < 2 && len(served) > 0:
				r.clientDeletes(pick(r.rand, served))
			case choice == 2 && b.versioned:
				r.clientAdds(k, http.MethodDelete, "")
			default:
				r.clientAdds(k, http.MethodPut, r.smallData())
			}
		}
	}
}

func (r *run) clientAdds(k *key, method, data string) {
	got := r.request(method, "/"+k.String(), data)
	v := &version{key: k, id: nullID, data: data, written: time.Now()}
	if k.bucket.versioned {
		v.id = got.Header.Get("X-Amz-Version-Id")
	}
	r.t.Logf("  wrote %s", v)
	k.clientChanged(v.id)
	k.versions = append(k.versions, v)
}

func (r *run) clientDeletes(v *version) {
	r.t.Logf("  a client deletes %s", v)
	r.request(http.MethodDelete, v.target(), "")
	v.key.clientChanged(v.id)
	for _, other := range v.key.versions { // it may have been the version that made an original current
		other.overruled = other.overruled || other.byMinIO() && v.key.promoted
	}
}

// clientDeletesBucket empties and deletes the newest bucket, unless only two are left.
func (r *run) clientDeletesBucket() {
	served := r.servedBuckets()
	if len(served) <= 2 {
		return
	}
	b := served[len(served)-1]
	listing := r.list(b)
	for _, k := range b.keys {
		for _, e := range listing[k.name] {
			r.clientDeletes(k.find(e))
		}
	}
	r.request(http.MethodDelete, "/"+b.name, "")
	b.removed = true
}
