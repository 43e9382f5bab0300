package changes

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func asks(subresource string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.URL.Query().Has(subresource) }
}

func retainedFor(mode string, from time.Time, hours time.Duration) []string {
	return []string{"X-Amz-Object-Lock-Mode", mode, "X-Amz-Object-Lock-Retain-Until-Date", from.Add(hours * time.Hour).UTC().Format(time.RFC3339)}
}

// lockedPair returns a bucket and a target that both have object lock.
func lockedPair(name string, s, other site) (bucketClient, *destination) {
	b, d := s.newSource(name), s.addPartstore(name, other)
	for _, side := range []bucketClient{b, d.bucketClient} {
		side.ok("PUT", "", "versioning", versioningOn)
		side.ok("PUT", "", "object-lock", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
	}
	return b, d
}

func (b bucketClient) putWith(key string, headers ...string) {
	b.ok("PUT", key, "", "data", append([]string{"Content-MD5", contentMD5("data")}, headers...)...)
}

func verifyAttributes(_ *testing.T, s, other site) {
	b, d := lockedPair("attributes", s, other)
	q, now := admin.VerifyRequest{Bucket: "attributes", Target: "attributes"}, time.Now()
	var differences []string
	for key, headers := range map[string][2][]string{
		"type":     {{"Content-Type", "text/plain"}, {"Content-Type", "text/html"}},
		"cache":    {{"Cache-Control", "no-store"}, nil},
		"user":     {{"X-Amz-Meta-A", "1"}, {"X-Amz-Meta-A", "2"}},
		"tags":     {{"X-Amz-Tagging", "a=1"}, nil},
		"emptytag": {{"X-Amz-Tagging", "a="}, nil},
		"hold":     {{"X-Amz-Object-Lock-Legal-Hold", "ON"}, nil},
		"retained": {retainedFor("GOVERNANCE", now, 1), nil},
		"date":     {retainedFor("GOVERNANCE", now, 2), retainedFor("GOVERNANCE", now, 1)},
		"mode":     {retainedFor("COMPLIANCE", now, 1), retainedFor("GOVERNANCE", now, 1)},
	} {
		for i, name := range []string{"here/" + key, "there/" + key} {
			b.putWith(name, headers[i]...)
			d.putWith(name, headers[1-i]...)
			differences = append(differences, "attributes_differ "+name)
		}
	}
	all := append(retainedFor("COMPLIANCE", now, 1), "X-Amz-Tagging", "a=1&b=2", "X-Amz-Object-Lock-Legal-Hold", "ON", "Content-Language", "de")
	b.putWith("same/all", append(all, "X-Amz-Meta-City", "Köln")...)
	d.putWith("same/all", append(all, "X-Amz-Meta-City", "=?UTF-8?B?S8O2bG4=?=")...)
	b.putWith("same/plain", "X-Amz-Object-Lock-Legal-Hold", "OFF")
	d.putWith("same/plain", "Content-Type", "binary/octet-stream")
	s.wantVerified(q, "current: 2 equal", differences...)
	s.wantVerified(withBytes(q), "current: 2 equal", differences...)

	q.Prefix = "same/"
	for _, denied := range []func(*http.Request) bool{asks("tagging"), reads("same/all")} {
		inject(refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool { return denied(r) && reads("same/all")(r) }), d)
		s.wantVerified(q, "current: 1 equal", "not_compared same/all")
	}
	inject(refusing(http.StatusForbidden, "AccessDenied", asks("retention")), d)
	s.wantVerified(q, "current: 1 equal", "not_compared same/plain")
	inject(refusing(http.StatusServiceUnavailable, "SlowDown", reads("same/all")), d)
	s.wantVerified(q, "current: 1 equal", "unreadable_at_target same/all")
	inject(refusing(http.StatusServiceUnavailable, "SlowDown", asks("tagging")), d)
	s.wantVerifyError(q, "does not return the metadata")

	// A store without tagging and object lock lacks nothing unless the object has them here.
	inject(refusing(http.StatusNotImplemented, "NotImplemented", func(r *http.Request) bool {
		return asks("tagging")(r) || asks("object-lock")(r) || asks("retention")(r) || asks("legal-hold")(r)
	}), d)
	for key, findings := range map[string][]string{"same/plain": nil, "here/tags": {"attributes_differ here/tags"}, "here/hold": {"attributes_differ here/hold"}} {
		q.Prefix = key
		s.wantVerified(q, fmt.Sprintf("current: %d equal", 1-len(findings)), findings...)
	}
}

// What replication writes is equal, even if the destination retains it for longer.
func verifyDestination(_ *testing.T, s, other site) {
	b, d := lockedPair("destination", s, other)
	q := admin.VerifyRequest{Bucket: "destination", Target: "destination"}
	d.ok("PUT", "", "object-lock", `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
		<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`)
	b.putWith("plain")
	b.putWith("all", append(retainedFor("COMPLIANCE", time.Now(), 1), "X-Amz-Tagging", "a=1", "X-Amz-Meta-City", "Köln", "Expires", "0")...)
	b.replicate(ruleTo("destination"))
	defer b.ok("DELETE", "", "replication", "") // other subtests read the feed status
	s.Eventually("the copies", func() bool { return d.has("plain") && d.has("all") })
	s.wantVerified(q, "current: 2 equal")
	inject(refusing(http.StatusForbidden, "AccessDenied", asks("tagging")), d)
	s.wantVerified(q, "current: 1 equal", "not_compared all")
}
