package cluster

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// oldVersion is a noncurrent version and its content.
type oldVersion struct {
	key  string
	id   metadata.VersionID
	body []byte
}

func (v oldVersion) target() string { return "/" + v.key + "?versionId=" + string(v.id) }

// oldVersions is a cluster with a lock bucket, in which only noncurrent versions are encrypted.
type oldVersions struct {
	*testcluster.Cluster
	sealingKeys atomic.Pointer[string] // used by nodes that start from now on
	kept        []oldVersion
	seed        uint64
	ahead       atomic.Int64 // how far the clocks of all nodes and the client are ahead
	trustClock  atomic.Bool  // of nodes that start from now on
}

func startOldVersions(t *testing.T, nodes int, scheme layout.Scheme) *oldVersions {
	t.Helper()
	c := &oldVersions{}
	c.sealingKeys.Store(new(datadir.NewSecrets().SealingKeys))
	c.Cluster = startNodes(t, nodes, scheme, eagerly, func(cfg *node.Config) {
		cfg.OutGrace, cfg.HealInterval, cfg.OrphanInterval = time.Hour, 200*time.Millisecond, 200*time.Millisecond
		cfg.SealingKeys, cfg.Now, cfg.TrustClock = *c.sealingKeys.Load(), c.now, c.trustClock.Load()
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	encrypted := http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}}
	null := c.put("overwritten", encrypted)
	null.id = metadata.NullVersion
	c.do(http.StatusOK, "PUT", "?versioning", nil, []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"))
	c.do(http.StatusOK, "PUT", "?object-lock", nil, []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"))
	c.kept = []oldVersion{null, c.put("overwritten", nil), c.put("overwritten", encrypted), c.put("deleted", encrypted), c.multipart("deleted")}
	c.put("overwritten", nil)
	c.do(http.StatusNoContent, "DELETE", "/deleted", nil, nil)
	c.check("writing")
	return c
}

func (c *oldVersions) now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// do sends an S3 request to node 1, again after a 503, and expects the given status.
func (c *oldVersions) do(status int, method, target string, header http.Header, body []byte) (http.Header, []byte) {
	c.T.Helper()
	var resp *http.Response
	var got bytes.Buffer
	c.Await(method+" "+target, func() error {
		r, err := http.NewRequestWithContext(c.T.Context(), method, "http://"+c.Addrs(1).S3+"/"+bucket+target, bytes.NewReader(body))
		c.Must(err)
		if r.Close = true; header != nil {
			r.Header = header.Clone()
		}
		s3Signer.Sign(r, signature.UnsignedPayload, c.now())
		try, err := http.DefaultClient.Do(r)
		c.Must(err, method, target)
		defer try.Body.Close()
		resp = try
		got.Reset()
		if _, err = got.ReadFrom(resp.Body); err == nil && resp.StatusCode == http.StatusServiceUnavailable {
			err = fmt.Errorf("503: %s", &got)
		}
		return err
	})
	if resp.StatusCode != status {
		c.T.Fatalf("%s %s = %d %.300s, want %d", method, target, resp.StatusCode, &got, status)
	}
	return resp.Header, got.Bytes()
}

func versionIn(h http.Header) metadata.VersionID {
	return metadata.VersionID(h.Get("X-Amz-Version-Id"))
}

func (c *oldVersions) newBody() []byte {
	c.seed++
	return payload(c.seed, 200_000)
}

func (c *oldVersions) put(key string, header http.Header) oldVersion {
	c.T.Helper()
	body := c.newBody()
	h, _ := c.do(http.StatusOK, "PUT", "/"+key, header, body)
	return oldVersion{key, versionIn(h), body}
}

// multipart uploads two parts and completes the upload with one, so that the other is garbage.
func (c *oldVersions) multipart(key string) oldVersion {
	c.T.Helper()
	body := c.newBody()
	_, created := c.do(http.StatusOK, "POST", "/"+key+"?uploads", nil, nil)
	target := fmt.Sprintf("/%s?uploadId=%s", key, regexp.MustCompile("<UploadId>(.*)</UploadId>").FindSubmatch(created)[1])
	c.do(http.StatusOK, "PUT", target+"&partNumber=1", nil, body)
	c.do(http.StatusOK, "PUT", target+"&partNumber=2", nil, c.newBody())
	h, _ := c.do(http.StatusOK, "POST", target, nil,
		fmt.Appendf(nil, `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"%x"</ETag></Part></CompleteMultipartUpload>`, md5.Sum(body)))
	return oldVersion{key, versionIn(h), body}
}

// check waits until every chunk of each version is intact, compares its content, and returns the parts.
func (c *oldVersions) check(after string) (parts []admin.PartReport) {
	c.T.Helper()
	for _, v := range c.kept {
		var report admin.ObjectReport
		c.Await(fmt.Sprintf("after %s, %s is whole", after, v.target()), func() (err error) {
			report, err = c.Admin(1).InspectVersion(c.T.Context(), bucket, v.key, v.id)
			if err == nil && report.State != admin.PartWhole {
				err = fmt.Errorf("%+v", report)
			}
			return err
		})
		parts = append(parts, report.Parts...)
		if _, got := c.do(http.StatusOK, "GET", v.target(), nil, nil); !bytes.Equal(got, v.body) {
			c.T.Fatalf("after %s, %s has other content (%d bytes)", after, v.target(), len(got))
		}
	}
	return parts
}

func (c *oldVersions) stopAll() {
	c.T.Helper()
	for i := 1; i <= c.Nodes; i++ {
		c.Must(c.Stop(i))
	}
}

func (c *oldVersions) restartWith(sealingKeys string) {
	c.T.Helper()
	c.stopAll()
	c.sealingKeys.Store(&sealingKeys)
	for i := 1; i <= c.Nodes; i++ {
		c.Must(c.Start(i))
	}
	c.WaitReady()
}

// collectGarbage deletes a version with data of its own, and a copy that shares the data of a kept version.
func (c *oldVersions) collectGarbage() {
	own := c.put("scratch", nil)
	h, _ := c.do(http.StatusOK, "PUT", "/scratch", http.Header{"X-Amz-Copy-Source": {bucket + c.kept[1].target()}}, nil)
	for _, v := range []oldVersion{own, {key: "scratch", id: versionIn(h)}} {
		c.do(http.StatusNoContent, "DELETE", v.target(), nil, nil)
	}
	waitUntilFreed(c.Cluster, 1)
	c.check("garbage collection")
}

// reseal re-encrypts the data keys with a new key. Nodes that start afterwards have only that key.
func (c *oldVersions) reseal(newKey, oldKey string) {
	c.restartWith(newKey + "," + oldKey)
	sealed := 0
	for after := []byte(nil); ; {
		var step admin.ResealedData
		c.Await("a step of the reseal", func() (err error) {
			step, err = c.Admin(1).ResealDataKeys(c.T.Context(), after)
			return err
		})
		if sealed, after = sealed+step.Sealed, step.Next; len(after) == 0 {
			break
		}
	}
	if sealed == 0 {
		c.T.Fatal("no data key was re-encrypted")
	}
	c.sealingKeys.Store(&newKey)
}

// restoreBackup restores a backup that lacks the newest version and a legal hold, and is older
// than what meanwhile does.
func (c *oldVersions) restoreBackup(meanwhile func()) {
	unheld := c.put("held", nil)
	var backup bytes.Buffer
	c.Must(c.Admin(c.Nodes).RegistryBackup(c.T.Context(), &backup))
	report, err := metadata.VerifyBackup(bytes.NewReader(backup.Bytes()), func(int) {})
	if err != nil || len(report.Problems)+len(report.DerivedProblems) > 0 || report.Rows.Versions <= len(c.kept) || !slices.Equal(report.LockBuckets, []string{bucket}) {
		c.T.Fatalf("VerifyBackup = %+v, %v", report, err)
	}
	c.do(http.StatusOK, "PUT", "/held?legal-hold", nil, []byte("<LegalHold><Status>ON</Status></LegalHold>"))
	lost := c.put("held", nil)
	meanwhile()
	c.stopAll()
	succeed(c.Cluster, backup.Bytes())
	c.check("key rotation and a registry restore")
	c.do(http.StatusNotFound, "GET", lost.target(), nil, nil)
	if next := c.put("held", nil); next.id[:16] <= lost.id[:16] {
		c.T.Errorf("version %s does not sort after %s, which was lost", next.id, lost.id)
	}
	c.deletesOnlyAfterRelease(unheld)
}

func (c *oldVersions) deletesOnlyAfterRelease(v oldVersion) {
	c.T.Helper()
	if _, body := c.do(http.StatusForbidden, "DELETE", v.target(), nil, nil); !bytes.Contains(body, []byte("registry release")) {
		c.T.Errorf("the refusal does not say what to do: %s", body)
	}
	awaitCodes(c.Cluster, c.Admin(1), "restore", admin.ReasonRestoreHold)
	c.Await("a release on all nodes", func() error { return c.Admin(c.Nodes).ReleaseRegistry(c.T.Context()) })
	awaitCodes(c.Cluster, c.Admin(1), "restore")
	c.do(http.StatusNoContent, "DELETE", v.target(), nil, nil)
	waitUntilFreed(c.Cluster, 1)
	c.check("the release")
}

func TestNoncurrentVersionsSurviveMaintenanceOfOneNode(t *testing.T) {
	testtier.Gate(t)
	c := startOldVersions(t, 1, layout.Scheme{})
	c.collectGarbage()

	newKey, oldKey := datadir.NewSecrets().SealingKeys, *c.sealingKeys.Load()
	c.restartWith(newKey) // too early
	awaitCodes(c.Cluster, c.Admin(1), "encryption", admin.ReasonKeyMissing)
	c.reseal(newKey, oldKey)
	c.restoreBackup(func() {})

	// "partd recover" leaves the mirror's rows as they are, and records its hold only in node.json.
	v := c.put("mirrored", nil)
	c.stopAll()
	id, err := datadir.Load(c.Dir(1), "node1")
	c.Must(err)
	id.RestoreHold = true
	c.Must(datadir.Save(c.Dir(1), id))
	c.Must(c.Start(1))
	c.WaitReady()
	c.deletesOnlyAfterRelease(v)
}

func TestNoncurrentVersionsSurviveMaintenanceOfSixNodes(t *testing.T) {
	testtier.Slow(t)
	c := startOldVersions(t, 6, smallScheme)
	c.collectGarbage()

	holder := func(chunk admin.ChunkReport) int { return int(chunk.Node.Name[len("node")] - '0') }
	victim := holder(c.check("writing")[0].Chunks[0])
	c.Must(c.Stop(victim))
	if len(empty(c.Cluster, victim)) == 0 {
		t.Fatalf("node %d had no chunks", victim)
	}
	c.Must(c.Start(victim))
	c.WaitReady()
	drained := holder(c.check("healing")[0].Chunks[1])

	appoint(c.Cluster, drained, "draining")
	for _, p := range c.check("a drain") {
		for _, chunk := range p.Chunks {
			if holder(chunk) == drained {
				t.Errorf("a chunk is still on drained node %d: %+v", drained, chunk)
			}
		}
	}

	c.reseal(datadir.NewSecrets().SealingKeys, *c.sealingKeys.Load())

	// The backup references chunks that re-encoding deletes, so the restore must salvage the new ones.
	c.restoreBackup(func() {
		wider := layout.Scheme{Data: 3, Parity: 2}
		setScheme(c.Cluster, 1, wider)
		waitUntilMoved(c.Cluster, 1, wider)
		waitUntilFreed(c.Cluster, 1)
		for _, p := range c.check("re-encoding") {
			if p.Scheme != wider {
				t.Errorf("a part has scheme %s, want %s", p.Scheme, wider)
			}
		}
	})
}
