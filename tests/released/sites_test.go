package released

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// targetsSince is the cluster version that brought targets, replication and migration.
const targetsSince = metadata.Version7

// sites is two single-node clusters. The main site has the versions, locks, quotas, identities and
// targets. It replicates one bucket to the second site, and migrates another one from there.
type sites struct {
	*cluster // the main site
	second   *cluster
	relay    *relay
	recorded
}

// recorded is what clients got from the release. It is stored beside the data directories.
type recorded struct {
	Keys     map[string]admin.NewKey `json:"keys"`     // by purpose
	Versions map[string]string       `json:"versions"` // request targets with a version ID, by purpose
	Main     map[string]answer       `json:"main"`     // responses to GETs, by request target
	Second   map[string]answer       `json:"second"`
}

func newRecorded() recorded {
	return recorded{map[string]admin.NewKey{}, map[string]string{}, map[string]answer{}, map[string]answer{}}
}

// The current code opens the data directories of two sites of a release, and everything that was
// configured there is still in effect.
func TestDirectoriesOfTwoSitesKeepWorking(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t)[targetsSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("sites-%d.tar.gz", r.Version))
			if *update == r.Version && !t.Run("record", func(t *testing.T) { recordSites(t, r, archive) }) {
				return
			}
			s := openSites(t, archive)
			s.checkVersions()
			s.checkLocks()
			s.checkQuotas()
			s.checkIdentities()
			if r.Version >= int(kmsSince) {
				s.checkKMS()
			}
			s.checkUnfinished()
			s.relay.release()
			s.checkTargets()
			s.checkReplica()
			s.checkMigration()
			for _, c := range []*cluster{s.cluster, s.second} {
				c.obey(today.partctl, "registry backup "+filepath.Join(t.TempDir(), "backup")) // fails if the rows are inconsistent
			}
		})
	}
}

func startSites(t *testing.T, p programs, dir string) *sites {
	t.Helper()
	s := &sites{second: startAlone(t, p.partd, filepath.Join(dir, "second"))}
	s.relay = startRelay(s.second) // before the main site, which contacts its targets at once
	s.cluster = startAlone(t, p.partd, filepath.Join(dir, "main"))
	s.rises(p.knows)
	s.second.rises(p.knows)
	return s
}

func recordSites(t *testing.T, r released.Release, archive string) {
	p, dir := programsOf(t, r), t.TempDir()
	s := startSites(t, p, dir)
	s.recorded = newRecorded()
	s.fillVersions(p)
	s.fillLocks(p)
	s.fillIdentities(p)
	s.fillQuotas(p)
	s.fillTargets(p)
	if p.knows >= websitesSince {
		s.fillWebsite(p)
	}
	if p.knows >= kmsSince {
		s.fillKMS(p)
	}
	s.Must(s.Stop(1)) // what follows is left in the log by a crash
	s.Must(s.Start(1))
	s.AwaitReady()
	s.fillReplica()
	s.fillMigration(p)
	s.Must(s.Kill(1))
	s.Must(s.second.Stop(1))

	b, err := json.MarshalIndent(s.recorded, "", " ")
	s.Must(err)
	s.Must(os.WriteFile(filepath.Join(dir, "told.json"), b, 0o600))
	s.Must(os.Remove(s.Log(1)))
	s.Must(os.Remove(s.second.Log(1)))
	s.Must(pack(dir, archive))
}

func openSites(t *testing.T, archive string) *sites {
	t.Helper()
	dir := t.TempDir()
	if err := unpack(archive, dir); err != nil {
		t.Fatal(err)
	}
	s := startSites(t, today, dir)
	b, err := os.ReadFile(filepath.Join(dir, "told.json"))
	s.Must(err)
	s.Must(json.Unmarshal(b, &s.recorded))
	if len(s.Keys) == 0 || len(s.Versions) == 0 || len(s.Main) == 0 || len(s.Second) == 0 {
		t.Fatalf("told.json is incomplete: %s", b)
	}
	return s
}

// relayAddr is in the URLs of the stored targets. It is fixed so that the test can use them
// unchanged: updating a target would encrypt its credentials again.
const relayAddr = "127.0.7.1:11907"

// relay is the server behind all targets. It is a webhook at /hook, and otherwise forwards to the
// second site. Until it is released, it holds every request that names the object "pending".
type relay struct {
	release       func()
	authorization atomic.Value // of the last request to the webhook
}

func startRelay(to *cluster) *relay {
	to.T.Helper()
	endpoint, err := url.Parse(to.S3(1).URL)
	to.Must(err)
	proxy := httputil.NewSingleHostReverseProxy(endpoint) // keeps the signed Host header
	proxy.Transport = to.HTTP.Transport
	open := make(chan struct{})
	r := &relay{release: func() { close(open) }}
	server := &httptest.Server{Config: &http.Server{ReadHeaderTimeout: requestTimeout}}
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path == "/hook" {
			r.authorization.Store(req.Header.Get("Authorization") + " " + req.URL.RawQuery)
			return
		}
		if path.Base(req.URL.Path) == "pending" || req.URL.Query().Get("key") == "pending" {
			select {
			case <-open:
			case <-to.T.Context().Done():
				return
			}
		}
		proxy.ServeHTTP(w, req)
	})
	to.Await("another run of this test frees "+relayAddr, func() (err error) {
		server.Listener, err = net.Listen("tcp", relayAddr)
		return err
	})
	server.Start()
	to.T.Cleanup(server.Close)
	return r
}

// as returns a client of the same node with another access key.
func (c *cluster) as(key admin.NewKey) *cluster {
	other := *c
	other.key = &key
	return &other
}

// remember records the responses to GETs.
func (c *cluster) remember(in map[string]answer, targets ...string) {
	c.T.Helper()
	for _, target := range targets {
		in[target] = c.s3(1, "GET", target, checked, "")
	}
}

// putVersion stores an object, and returns the request target of the new version.
func (c *cluster) putVersion(target string, h http.Header, body string) string {
	c.T.Helper()
	a := c.s3(1, "PUT", target, h, body)
	if a.Status != http.StatusOK || a.Header.Get("X-Amz-Version-Id") == "" {
		c.T.Fatalf("PUT %s: %+v, want a version ID", target, a)
	}
	return target + "?versionId=" + a.Header.Get("X-Amz-Version-Id")
}

// putMarker deletes an object, and returns the request target of the delete marker.
func (c *cluster) putMarker(target string) string {
	c.T.Helper()
	return target + "?versionId=" + c.wantS3(http.StatusNoContent, "DELETE", target, "").Header.Get("X-Amz-Version-Id")
}

// wantError expects an S3 request to fail with the given error code.
func (c *cluster) wantError(code, method, target string, h http.Header, body string) {
	c.T.Helper()
	if a := c.s3(1, method, target, h, body); between(a.Body, "<Code>", "</Code>") != code {
		c.T.Errorf("%s %s = %d %.300s, want %s", method, target, a.Status, a.Body, code)
	}
}

// awaitBody waits until an object has the given content.
func (c *cluster) awaitBody(target, want string) {
	c.T.Helper()
	c.Await("the content of "+target, func() error {
		if a := c.s3(1, "GET", target, nil, ""); a.Status != http.StatusOK || a.Body != want {
			return fmt.Errorf("%d %.300s", a.Status, a.Body)
		}
		return nil
	})
}

func (c *cluster) createKey(p programs, args string) (key admin.NewKey) {
	c.T.Helper()
	out, status := c.ctl(p.partctl, 1, words("key create -o json "+args)...)
	if err := json.Unmarshal(out, &key); err != nil || status != 0 {
		c.T.Fatalf("partctl key create %s exits with %d: %s", args, status, out)
	}
	return key
}

// file returns the path of a temporary file with the given content.
func (c *cluster) file(content string) string {
	c.T.Helper()
	name := filepath.Join(c.T.TempDir(), "file")
	c.Must(os.WriteFile(name, []byte(content), 0o600))
	return name
}

func (s *sites) fillVersions(p programs) {
	s.obey(p.partctl, "bucket create history")
	s.wantS3(http.StatusOK, "PUT", "/history/report", "unversioned")
	s.wantS3(http.StatusOK, "PUT", "/history?versioning", enableVersioning)
	first := s.putVersion("/history/report", http.Header{"X-Amz-Tagging": {"draft=yes"}}, string(text("first", 20_000)))
	s.Versions["current"] = s.putVersion("/history/report", nil, "second")
	hidden := s.putVersion("/history/deleted", http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}}, "behind a marker")
	s.Versions["marker"] = s.putMarker("/history/deleted")
	s.remember(s.Main, "/history?versioning", "/history?versions", "/history?list-type=2", "/history/report", "/history/report?versionId=null",
		first, first+"&tagging", hidden)
}

func (s *sites) checkVersions() {
	s.sameResponses(s.Main)
	if a := s.wantS3(http.StatusNotFound, "GET", "/history/deleted", ""); a.Header.Get("X-Amz-Delete-Marker") != "true" {
		s.T.Errorf("the delete marker is missing: %+v", a)
	}
	s.wantS3(http.StatusNoContent, "DELETE", s.Versions["marker"], "")
	s.awaitBody("/history/deleted", "behind a marker")
	third := s.putVersion("/history/report", nil, "third")
	s.awaitBody("/history/report", "third")
	s.wantS3(http.StatusNoContent, "DELETE", third, "")
	s.awaitBody("/history/report", "second")
	s.wantS3(http.StatusNoContent, "DELETE", s.Versions["current"], "")
	s.awaitBody("/history/report", string(text("first", 20_000)))
}

// websitesSince is the cluster version that brought websites, and objects with over 128 headers.
const websitesSince = metadata.Version8

// fillWebsite publishes a bucket with a redirect, a renamed object and an object with many headers.
func (s *sites) fillWebsite(p programs) {
	s.obey(p.partctl, "bucket create blog", "bucket website blog --error 404.html")
	s.wantS3(http.StatusOK, "PUT", "/blog/draft", "renamed")
	many := http.Header{}
	for i := range 150 {
		many.Set(fmt.Sprint("X-Amz-Meta-", i), "x")
	}
	for target, h := range map[string]http.Header{
		"/blog/moved":             {"X-Amz-Website-Redirect-Location": {"/post"}},
		"/blog/post?renameObject": {"X-Amz-Rename-Source": {"/blog/draft"}, "X-Amz-Client-Token": {"once"}},
		"/blog/headers":           many,
	} {
		if a := s.s3(1, "PUT", target, h, ""); a.Status != http.StatusOK {
			s.T.Fatalf("PUT %s: %+v", target, a)
		}
	}
	s.remember(s.Main, "/blog?website", "/blog?policy", "/blog?list-type=2", "/blog/moved", "/blog/post", "/blog/headers")
}

func (s *sites) fillLocks(p programs) {
	until := time.Now().AddDate(50, 0, 0).UTC().Format(time.RFC3339) // the archive must not expire
	s.obey(p.partctl, "bucket create vault --object-lock")
	for _, mode := range []string{"COMPLIANCE", "GOVERNANCE"} {
		s.Versions[mode] = s.putVersion("/vault/"+mode, http.Header{"X-Amz-Object-Lock-Mode": {mode}, "X-Amz-Object-Lock-Retain-Until-Date": {until}}, mode)
		s.remember(s.Main, s.Versions[mode], s.Versions[mode]+"&retention")
	}
	s.putMarker("/vault/COMPLIANCE") // so that a noncurrent version is locked too
	s.Versions["hold"] = s.putVersion("/vault/held", http.Header{"X-Amz-Object-Lock-Legal-Hold": {"ON"}}, "held")
	s.obey(p.partctl, "bucket set vault --default-retention governance:30d")
	s.remember(s.Main, "/vault?object-lock", "/vault?versions", s.Versions["hold"]+"&legal-hold")
}

func (s *sites) checkLocks() {
	bypass := http.Header{"X-Amz-Bypass-Governance-Retention": {"true"}}
	s.wantError("AccessDenied", "DELETE", s.Versions["COMPLIANCE"], bypass, "")
	s.wantError("AccessDenied", "DELETE", s.Versions["hold"], bypass, "")
	s.wantError("AccessDenied", "DELETE", s.Versions["GOVERNANCE"], nil, "")
	s.wantError("AccessDenied", "DELETE", s.putVersion("/vault/new", nil, "default retention"), nil, "")
	s.awaitBody(s.Versions["COMPLIANCE"], "COMPLIANCE")

	// The locks caused those refusals, and not a lack of permissions.
	if a := s.s3(1, "DELETE", s.Versions["GOVERNANCE"], bypass, ""); a.Status != http.StatusNoContent {
		s.T.Errorf("a delete that bypasses governance mode: %+v", a)
	}
	s.wantS3(http.StatusOK, "PUT", s.Versions["hold"]+"&legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
	s.wantS3(http.StatusNoContent, "DELETE", s.Versions["hold"], "")
}

// fillQuotas sets quotas that allow one more object in a bucket, and 400 more bytes for a user.
func (s *sites) fillQuotas(p programs) {
	s.obey(p.partctl, "bucket create limited", "quota set --bucket limited --objects 2",
		"user create tenant --id usr-tenant", "bucket create rented --owner tenant", "quota set --user tenant --bytes 1000")
	s.Keys["tenant"] = s.createKey(p, "tenant")
	s.wantS3(http.StatusOK, "PUT", "/limited/first", "first")
	s.as(s.Keys["tenant"]).wantS3(http.StatusOK, "PUT", "/rented/first", strings.Repeat("x", 600))
}

func (s *sites) checkQuotas() {
	s.wantS3(http.StatusOK, "PUT", "/limited/second", "fits")
	s.wantError("QuotaExceeded", "PUT", "/limited/third", nil, "one too many")
	s.wantS3(http.StatusNoContent, "DELETE", "/limited/first", "")
	s.wantS3(http.StatusOK, "PUT", "/limited/third", "fits now")

	tenant := s.as(s.Keys["tenant"])
	tenant.wantError("QuotaExceeded", "PUT", "/rented/second", nil, strings.Repeat("x", 401))
	tenant.wantS3(http.StatusOK, "PUT", "/rented/second", strings.Repeat("x", 400))
}

func (s *sites) fillIdentities(p programs) {
	policy := func(statements string) string {
		return s.file(`{"Version":"2012-10-17","Statement":[` + statements + `]}`)
	}
	s.obey(p.partctl, "bucket create shared",
		"policy put read-shared "+policy(`{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::shared/*"},
			{"Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::shared/secret"}`),
		"policy put write-inbox "+policy(`{"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::shared/inbox/*"}`),
		"group create staff --policy read-shared",
		"user create alice --group staff --policy write-inbox", "user create bob --group staff", "user create carol --group staff")
	for _, user := range []string{"alice", "bob", "carol"} {
		s.Keys[user] = s.createKey(p, user)
	}
	s.obey(p.partctl, "user disable carol")
	s.Keys["read-only"] = s.createKey(p, "--bucket shared --prefix inbox/ --read-only --expires 2099-01-01")
	s.Keys["scoped"] = s.createKey(p, "alice --scope "+policy(`{"Effect":"Allow","Action":"s3:PutObject","Resource":"*"}`))
	for _, key := range []string{"notes", "secret", "inbox/old"} {
		s.wantS3(http.StatusOK, "PUT", "/shared/"+key, key)
	}
}

func (s *sites) checkIdentities() {
	const allowed, denied = http.StatusOK, http.StatusForbidden
	for _, r := range []struct {
		key, method, target string
		want                int
	}{
		{"alice", "GET", "/shared/notes", allowed}, // by the group's policy
		{"alice", "GET", "/shared/secret", denied},
		{"alice", "PUT", "/shared/inbox/new", allowed}, // by her own
		{"alice", "PUT", "/shared/notes", denied},
		{"alice", "PUT", "/own-bucket", denied}, // she is restricted, unlike the tenant
		{"tenant", "PUT", "/own-bucket", allowed},
		{"tenant", "GET", "/shared/notes", denied},
		{"bob", "GET", "/shared/notes", allowed},
		{"bob", "PUT", "/shared/inbox/new", denied},
		{"carol", "GET", "/shared/notes", denied}, // disabled
		{"read-only", "GET", "/shared/inbox/old", allowed},
		{"read-only", "GET", "/shared/notes", denied},
		{"read-only", "PUT", "/shared/inbox/new", denied},
		{"scoped", "PUT", "/shared/inbox/new", allowed},
		{"scoped", "GET", "/shared/notes", denied}, // alice may, but the scope does not
		{"scoped", "PUT", "/shared/notes", denied}, // the scope allows it, but alice may not
	} {
		if a := s.as(s.Keys[r.key]).s3(1, r.method, r.target, nil, ""); a.Status != r.want {
			s.T.Errorf("key %s: %s %s = %d %s, want %d", r.key, r.method, r.target, a.Status, a.Body, r.want)
		}
	}
	s.obey(today.partctl, "user enable carol")
	s.as(s.Keys["carol"]).awaitBody("/shared/notes", "notes")
}

func (s *sites) fillTargets(p programs) {
	s.second.obey(p.partctl, "bucket create standby", "bucket replica standby", "bucket create legacy --versioning")
	add := func(name string, key admin.NewKey) string {
		return fmt.Sprintf("target add %s --type s3 --url http://%s --bucket %[1]s --access-key-id %[3]s --secret-file %[4]s", name, relayAddr, key.ID, s.file(key.Secret))
	}
	replicate := s.file(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:ListBucket","s3:ReplicateObject"],
		"Resource":["arn:aws:s3:::standby","arn:aws:s3:::standby/*"]}]}`)
	s.obey(p.partctl, add("standby", s.second.createKey(p, "usr-root --scope "+replicate)), add("legacy", s.second.createKey(p, "usr-root")),
		"target add hook --type webhook --url http://"+relayAddr+"/hook?code=query-secret --secret-file "+s.file("hook-secret"))
}

func (s *sites) checkTargets() {
	s.obey(today.partctl, "target test standby", "target test legacy", "target test hook")
	if got, want := s.relay.authorization.Load(), "Bearer hook-secret code=query-secret"; got != want {
		s.T.Errorf("the webhook got the credentials %q, want %q", got, want)
	}
}

// fillReplica replicates versions and a delete marker, and leaves one object in the backlog.
func (s *sites) fillReplica() {
	s.wantS3(http.StatusOK, "PUT", "/photos", "")
	s.wantS3(http.StatusOK, "PUT", "/photos?versioning", enableVersioning)
	s.wantS3(http.StatusOK, "PUT", "/photos?replication", "<ReplicationConfiguration><Rule><Status>Enabled</Status>"+
		"<DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>"+
		"<Destination><Bucket>arn:aws:s3:::standby</Bucket></Destination></Rule></ReplicationConfiguration>")
	older := onReplica(s.putVersion("/photos/cat", nil, "older"))
	s.putVersion("/photos/cat", nil, "newer")
	s.putVersion("/photos/dog", nil, "deleted")
	s.putMarker("/photos/dog")
	s.Await("the replica has everything", func() error {
		list := s.second.wantS3(http.StatusOK, "GET", "/standby?versions", "").Body
		if strings.Count(list, "<Version>") != 3 || !strings.Contains(list, "<DeleteMarker>") {
			return fmt.Errorf("it has %s", list)
		}
		return nil
	})
	s.Versions["backlog"] = s.putVersion("/photos/pending", nil, "from the backlog")
	s.remember(s.Main, "/photos?replication")
	s.second.remember(s.Second, "/standby?versions", "/standby/cat", older)
}

func onReplica(target string) string { return strings.Replace(target, "/photos/", "/standby/", 1) }

func (s *sites) checkReplica() {
	s.second.awaitBody(onReplica(s.Versions["backlog"]), "from the backlog")
	s.second.awaitBody(onReplica(s.putVersion("/photos/bird", nil, "after the upgrade")), "after the upgrade")
	s.second.wantError("AccessDenied", "PUT", "/standby/cat", nil, "by a client")
	s.second.wantError("AccessDenied", "DELETE", "/standby/cat", nil, "")
	s.second.obey(today.partctl, "bucket promote standby")
	s.second.awaitBody("/standby/cat", "newer")
	s.second.putVersion("/standby/cat", nil, "by a client")
	s.second.awaitBody("/standby/cat", "by a client")
}

// fillMigration starts to migrate three versions and a delete marker. The relay holds back two of
// the versions.
func (s *sites) fillMigration(p programs) {
	for _, version := range []string{
		s.second.putVersion("/legacy/copied", nil, "copied by the release"),
		s.second.putVersion("/legacy/pending", http.Header{"X-Amz-Meta-Colour": {"green"}}, string(text("pending", 20_000))),
		s.second.putVersion("/legacy/pending", nil, "copied after the upgrade"),
	} {
		s.second.remember(s.Second, version)
	}
	s.second.putMarker("/legacy/copied")
	s.obey(p.partctl, "migrate start --from legacy --bucket legacy --wait 2m --for indexed")
	s.Await("one version is copied", func() error {
		if m := s.migration(); m.Copied.Versions != 1 {
			return fmt.Errorf("%+v", m)
		}
		return nil
	})
	s.remember(s.Main, "/legacy?versions")
}

func (s *sites) migration() admin.Migration {
	s.T.Helper()
	m, err := s.Admin(1).Migration(s.T.Context(), "legacy", 10)
	s.Must(err)
	return m
}

// checkUnfinished checks that the release left work for both transfers.
func (s *sites) checkUnfinished() {
	s.second.sameResponses(s.Second)
	s.second.wantS3(http.StatusNotFound, "GET", "/standby/pending", "")
	if m := s.migration(); m.Ended() || m.Copied.Versions != 1 || m.Left.Versions != 2 || m.DeleteMarkers != 1 {
		s.T.Errorf("the migration is %+v, want 1 version copied, 2 left and 1 delete marker", m)
	}
}

// checkMigration expects the copy to continue without a command, and the bucket to work without its
// source afterwards.
func (s *sites) checkMigration() {
	s.obey(today.partctl, "migrate status --bucket legacy --wait 2m", "migrate finish --bucket legacy", "target remove legacy")
	if m := s.migration(); m.State != admin.MigrationFinished || m.Copied.Versions != 3 {
		s.T.Errorf("the migration is %+v, want it finished with 3 versions", m)
	}
	s.wantS3(http.StatusNotFound, "GET", "/legacy/copied", "")
	for target, was := range s.Second {
		if !strings.HasPrefix(target, "/legacy/") {
			continue
		}
		is := s.wantS3(http.StatusOK, "GET", target, "")
		if is.Body != was.Body {
			s.T.Errorf("%s is %.100q, but %.100q at the source", target, is.Body, was.Body)
		}
		for _, name := range []string{"ETag", "Last-Modified", "X-Amz-Version-Id", "X-Amz-Meta-Colour"} {
			if is.Header.Get(name) != was.Header.Get(name) {
				s.T.Errorf("%s of %s is %q, but %q at the source", name, target, is.Header.Get(name), was.Header.Get(name))
			}
		}
	}
}
