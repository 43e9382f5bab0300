package changes

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// verify returns a summary such as "current: 3 equal", and the sorted findings as "KIND KEY".
func (s site) verify(q admin.VerifyRequest) (summary string, findings []string, err error) {
	r, err := s.Admin(1).VerifyBucket(s.T.Context(), q, admin.VerifyObserver{Found: func(f admin.VerifyFinding) error {
		findings = append(findings, f.Kind+" "+f.Key)
		return nil
	}})
	if err == nil && r.Differences+r.NotCompared != int64(len(findings)) {
		s.T.Errorf("%+v counts other findings than %q", r, findings)
	}
	slices.Sort(findings)
	return fmt.Sprintf("%s: %d equal", r.Compared, r.Equal), findings, err
}

func (s site) wantVerified(q admin.VerifyRequest, summary string, findings ...string) {
	s.T.Helper()
	got, found, err := s.verify(q)
	if slices.Sort(findings); err != nil || got != summary || !slices.Equal(found, findings) {
		s.T.Errorf("%+v: %v\ngot  %s, %.200q\nwant %s, %.200q", q, err, got, found, summary, findings)
	}
}

// wantVerifyError also checks that the failure causes no findings and stores no result.
func (s site) wantVerifyError(q admin.VerifyRequest, text string) {
	s.T.Helper()
	before, _ := s.Admin(1).Verifications(s.T.Context(), q.Bucket)
	_, found, err := s.verify(q)
	after, _ := s.Admin(1).Verifications(s.T.Context(), q.Bucket)
	if err == nil || !strings.Contains(err.Error(), text) || len(found) > 0 || !slices.Equal(before, after) {
		s.T.Errorf("%+v: got %v and the findings %q, want an error with %q; stored: %+v", q, err, found, text, after)
	}
}

func withBytes(q admin.VerifyRequest) admin.VerifyRequest {
	q.Bytes = true
	return q
}

func lists(r *http.Request) bool { return r.URL.Query().Has("encoding-type") }

func reads(key string) func(*http.Request) bool {
	return func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/"+key) }
}

// only applies a fault to some requests.
func only(chosen func(*http.Request) bool, f fault) fault {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if chosen(r) {
			f(w, r, store)
		} else {
			store.ServeHTTP(w, r)
		}
	}
}

// editingListings is rewriting for edits that change the length.
func editingListings(chosen func(*http.Request) bool, edit func(string) string) fault {
	return only(chosen, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		rewriting(lists, edit)(withoutLength{w}, r, store)
	})
}

type withoutLength struct{ http.ResponseWriter }

func (w withoutLength) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}

var contentsElement = regexp.MustCompile(`(?s)<Contents>.*?</Contents>`)

func reverseObjects(body string) string {
	all := contentsElement.FindAllString(body, -1)
	return contentsElement.ReplaceAllStringFunc(body, func(string) (last string) {
		last, all = all[len(all)-1], all[:len(all)-1]
		return last
	})
}

// putAll writes each key, with the key as its data.
func (b bucketClient) putAll(keys []string) {
	for some := range slices.Chunk(keys, 32) {
		for _, err := range fanout.Map(some, func(key string) error { _, err := b.try("PUT", key, "", key); return err }) {
			b.site.Must(err)
		}
	}
}

func numbered(format string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf(format, i))
	}
	return keys
}

func TestVerify(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	for name, test := range map[string]func(*testing.T, site, site){
		"listings": verifyListings, "contents": verifyContents, "outages": verifyOutages, "replica": verifyReplica, "migration": verifyMigration,
		"attributes": verifyAttributes, "destination": verifyDestination,
	} {
		t.Run(name, func(t *testing.T) { test(t, s.in(t), other.in(t)) })
	}
}

func verifyListings(_ *testing.T, s, other site) {
	b, d := s.newSource("listings"), s.addPartstore("listings", other)
	q := admin.VerifyRequest{Bucket: "listings", Target: "listings"}
	keys := slices.Concat(numbered("app-worker/%03d", 70), numbered("app/%04d", 1010), []string{"app", "app/", "a//b", "sp ace+%41\n\x1b"})
	b.putAll(append(keys, "app/0500 only here", "zz/only here"))
	d.putAll(append(keys, "app/1005 only there", "z/only/there"))
	differences := []string{"missing_at_target app/0500 only here", "missing_at_target zz/only here", "missing_here app/1005 only there", "missing_here z/only/there"}
	s.wantVerified(q, "current: 1084 equal", differences...)

	inject(editingListings(lists, reverseObjects), d)
	s.wantVerified(q, "current: 1084 equal", differences...)

	// Every listing ends early, as after a restart of MinIO.
	continues := func(r *http.Request) bool { return r.URL.Query().Has("continuation-token") }
	inject(editingListings(continues, func(string) string { return "<ListBucketResult/>" }), d)
	s.wantVerified(q, "current: 1084 equal", differences...)

	q.Prefix = "app-"
	inject(nil, d)
	s.wantVerified(q, "current: 70 equal")
	inject(editingListings(func(r *http.Request) bool { return r.URL.Query().Get("prefix") == "app-worker/" }, func(string) string { return "<ListBucketResult/>" }), d)
	s.wantVerifyError(q, "list only 0 of the 70 entries")

	stored, err := s.Admin(1).Verifications(s.T.Context(), "listings")
	if err != nil || len(stored) != 1 || stored[0].Result != admin.VerifyDifferent || stored[0].Differences != 4 {
		s.T.Errorf("after a comparison of a prefix, the stored results are %+v, %v", stored, err)
	}
}

// customerKey has the headers for SSE-C with a key of 32 times "k".
var customerKey = []string{
	"X-Amz-Server-Side-Encryption-Customer-Algorithm", "AES256",
	"X-Amz-Server-Side-Encryption-Customer-Key", "a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s=",
	"X-Amz-Server-Side-Encryption-Customer-Key-Md5", "mT2HRsMGJ5IX5C+0rreZ8Q==",
}

func verifyContents(_ *testing.T, s, other site) {
	b, d := s.newSource("contents"), s.addPartstore("contents", other)
	q := admin.VerifyRequest{Bucket: "contents", Target: "contents"}
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	io.WriteString(zip, "unpacked")
	zip.Close()
	for _, side := range []bucketClient{b, d.bucketClient} {
		side.ok("PUT", "", "versioning", versioningOn)
		side.putAll([]string{"deleted here", "rotten"})
		side.ok("PUT", "empty", "", "")
		side.ok("PUT", "gzip", "", packed.String(), "Content-Encoding", "gzip")
		side.ok("PUT", "secret", "", "data", customerKey...)
	}
	b.ok("DELETE", "deleted here", "", "")
	for key, data := range map[string][2]string{"size": {"1", "12"}, "data": {"abc", "abd"}} {
		b.ok("PUT", key, "", data[0])
		d.ok("PUT", key, "", data[1])
	}
	b.ok("PUT", "secret there", "", "data")
	d.ok("PUT", "secret there", "", "data", customerKey...)
	b.ok("PUT", "parts", "", "aaaa")
	d.putParts("parts", []int{4})
	b.ok("PUT", "other parts", "", "aaab")
	d.putParts("other parts", []int{4})

	always := []string{"missing_here deleted here", "content_differs size", "content_differs data", "not_compared secret", "not_compared secret there"}
	s.wantVerified(q, "current: 3 equal", append(always, "not_compared parts", "not_compared other parts")...)
	always = append(always, "content_differs other parts")
	s.wantVerified(withBytes(q), "current: 4 equal", always...)

	for kind, f := range map[string]fault{
		"content_differs":      rewriting(reads("rotten"), strings.ToUpper),
		"unreadable_at_target": rewriting(reads("rotten"), func(body string) string { return body[:2] }),
	} {
		inject(f, d)
		s.wantVerified(withBytes(q), "current: 3 equal", append(slices.Clone(always), kind+" rotten")...)
	}

	q.Prefix = "gzip"
	inject(only(func(r *http.Request) bool {
		return reads("gzip")(r) && readsData(r) && r.Header.Get("Accept-Encoding") != "gzip"
	},
		func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { io.WriteString(w, "unpacked") }), d)
	s.wantVerified(withBytes(q), "current: 1 equal")

	q.Prefix = "rotten" // its ETag at the target only looks like an MD5
	inject(rewriting(lists, func(body string) string {
		return regexp.MustCompile(`[0-9a-f]{32}`).ReplaceAllString(body, strings.Repeat("0", 32))
	}), d)
	s.wantVerified(q, "current: 1 equal")
}

func verifyOutages(_ *testing.T, s, other site) {
	b, d := s.newSource("outages"), s.addPartstore("outages", other)
	q := admin.VerifyRequest{Bucket: "outages", Target: "outages", Bytes: true}
	b.putAll(numbered("key%d", 5))
	d.putAll(numbered("key%d", 5))
	s.wantVerified(q, "current: 5 equal")

	proxy := func(status int) fault {
		return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			w.WriteHeader(status)
			io.WriteString(w, "<html>nginx</html>")
		}
	}
	all := func(*http.Request) bool { return true }
	for _, c := range []struct {
		fault fault
		error string
	}{
		{outage, "cannot compare with the target"},
		{proxy(http.StatusNotFound), "not from an S3 store"},
		{proxy(http.StatusOK), "not from an S3 store"},
		{only(reads("key3"), proxy(http.StatusNotFound)), "not from an S3 store"},
		{only(func(r *http.Request) bool { return r.URL.Query().Has("delimiter") }, proxy(http.StatusBadGateway)), "not from an S3 store"},
		{refusing(http.StatusNotFound, "NoSuchBucket", all), "NoSuchBucket"},
		{refusing(http.StatusForbidden, "AccessDenied", all), "needs s3:ListBucket"},
		{refusing(http.StatusForbidden, "AccessDenied", readsData), "needs s3:GetObject"},
		{refusing(http.StatusServiceUnavailable, "SlowDown", readsData), "serves no data"},
		{only(readsData, outage), "serves no data"},
	} {
		inject(c.fault, d)
		s.wantVerifyError(q, c.error)
	}

	s.addDestination("itself", s.s3URL(1), "outages", false)
	s.wantVerifyError(admin.VerifyRequest{Bucket: "outages", Target: "itself"}, "leads to this very bucket")
}

// restrictReplicaKey gives a target a key that may do only what replication needs.
func (s site) restrictReplicaKey(name string, other site) {
	scope := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%[1]s/*"],
		"Action": ["s3:ListBucket", "s3:ReplicateObject", "s3:BypassGovernanceRetention"]}]}`, name)
	key, err := other.Admin(1).AddKey(s.T.Context(), admin.KeyRequest{User: "usr-root", Scope: admin.Document(scope)})
	s.Must(err)
	_, err = s.Admin(1).UpdateTarget(s.T.Context(), admin.TargetRequest{Name: name, AccessKeyID: &key.ID, Secret: &key.Secret})
	s.Must(err)
}

func verifyReplica(t *testing.T, s, other site) {
	b, d := s.newSource("exact"), s.addReplica("exact", other)
	q := admin.VerifyRequest{Bucket: "exact", Target: "exact"}
	b.ok("PUT", "null", "", "before versioning")
	b.ok("PUT", "", "versioning", versioningOn)
	b.putAll(append(numbered("dir/%03d", 990), slices.Repeat([]string{"long"}, 20)...)) // the first page ends within long
	b.putAll([]string{"hidden", "longer"})
	marker := b.ok("DELETE", "hidden", "", "")
	b.replicate(ruleTo("exact", markersOn, deletesOn))
	s.Await("the replica is complete", func() error {
		status, err := s.Admin(1).FeedStatus(t.Context())
		if err == nil && (status.Consumers[0].State != admin.FeedIdle || status.Consumers[0].LastScan.IsZero()) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	s.wantVerified(withBytes(q), "versions: 1014 equal")
	s.wantVerified(admin.VerifyRequest{Bucket: "exact", Target: "exact", Compare: admin.CompareCurrent}, "current: 993 equal")

	inject(only(func(r *http.Request) bool { return r.Method == http.MethodPost }, outage), d)
	b.ok("DELETE", "hidden", versionOf(marker), "")
	b.ok("PUT", "longer", "", "new")
	b.ok("PUT", "", "versioning", strings.Replace(versioningOn, "Enabled", "Suspended", 1))
	b.ok("PUT", "null", "", "BEFORE VERSIONING")
	behind := []string{"missing_here hidden", "current_differs hidden", "missing_at_target longer", "current_differs longer", "content_differs null"}
	s.wantVerified(q, "versions: 1010 equal", behind...)

	b.ok("PUT", "dir/000", "tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
	behind = append(behind, "attributes_differ dir/000")
	s.restrictReplicaKey("exact", other)
	s.wantVerified(q, "versions: 1009 equal", behind...)
	s.wantVerifyError(withBytes(q), "s3:GetObjectVersion")
	q.Prefix = "long"
	s.wantVerified(q, "versions: 20 equal", "missing_at_target longer", "current_differs longer")
	status, err := s.Admin(1).FeedStatus(t.Context())
	if s.Must(err); status.Consumers[0].LastVerification == nil || status.Consumers[0].LastVerification.Differences != 6 {
		t.Errorf("the feed status has %+v", status.Consumers[0].LastVerification)
	}

	s.addReplica("rebuilt", other)
	s.restrictReplicaKey("rebuilt", other)
	q.Target, q.Prefix = "rebuilt", "longer"
	s.wantVerified(q, "versions: 0 equal", "missing_at_target longer", "missing_at_target longer")
}

func verifyMigration(t *testing.T, s, other site) {
	old := other.bucketAt(other.s3URL(1), "vault")
	fillVault(old)
	m := s.newMigration("vault", other.asSource(), "vault")
	q := admin.VerifyRequest{Bucket: "vault", Target: "vault", Bytes: true, Prefix: "secret"}
	m.startPaused()
	m.inject(only(readsData, func(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
		t.Errorf("%s was read from the source", r.URL)
	}))
	s.wantVerified(q, "versions: 0 equal", "not_copied secret")

	m.inject(nil)
	m.start()
	status := m.await(admin.MigrationCopied)
	q.Prefix = ""
	s.wantVerified(q, fmt.Sprintf("versions: %d equal", status.Total.Versions+status.DeleteMarkers))
	if v := m.await(admin.MigrationCopied).LastVerification; v == nil || v.Result != admin.VerifyEqual || !v.Bytes {
		t.Errorf("the status of the migration has %+v", v)
	}
	old.ok("PUT", "late/write", "", "")
	s.wantVerified(q, fmt.Sprintf("versions: %d equal", status.Total.Versions+status.DeleteMarkers), "missing_here late/write")
}

// overwriteOnDrive changes the stored copies of a text on the drive of a single node.
func (s site) overwriteOnDrive(text string) {
	damaged := false
	s.Must(filepath.WalkDir(s.Dir(1), func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() || filepath.Base(filepath.Dir(path)) != "segments" {
			return nil
		}
		data, err := os.ReadFile(path)
		if i := bytes.Index(data, []byte(text)); i >= 0 {
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			s.Must(err)
			defer f.Close()
			_, err = f.WriteAt([]byte("damage"), int64(i))
			damaged = true
			return err
		}
		return err
	}))
	if !damaged {
		s.T.Fatal("the text is not on the drive")
	}
}

func TestVerifyFindsDamageOnBothSides(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, other := startSite(t, 1), startSite(t, 1)
	q := admin.VerifyRequest{Bucket: "photos", Target: "photos"}
	for _, b := range []bucketClient{s.newSource("photos"), s.addPartstore("photos", other).bucketClient} {
		for _, key := range []string{"intact", "here", "there"} {
			b.ok("PUT", key, "", strings.Repeat("data of "+key, 10_000))
		}
	}
	s.overwriteOnDrive("data of here")
	other.overwriteOnDrive("data of there")
	s.wantVerified(q, "current: 3 equal")
	s.wantVerified(withBytes(q), "current: 1 equal", "unreadable_here here", "unreadable_at_target there")
}
