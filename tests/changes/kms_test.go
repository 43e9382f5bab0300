package changes

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/transit/transittest"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/target"
)

const kmsObjectsOff = "<SourceSelectionCriteria><SseKmsEncryptedObjects><Status>Disabled</Status></SseKmsEncryptedObjects></SourceSelectionCriteria>"

var kmsContext = base64.StdEncoding.EncodeToString([]byte(`{"team":"blue"}`))

// withKey returns the headers that ask for SSE-KMS, followed by more.
func withKey(name string, more ...string) []string {
	return append([]string{sse.AlgorithmHeader, "aws:kms", sse.KeyIDHeader, name}, more...)
}

func kmsDefault(key string) string {
	return "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>" +
		key + "</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"
}

func (s site) createKMSKeys(names ...string) {
	s.T.Helper()
	for _, name := range names {
		_, err := admin.CreateKMSKey.Call(s.T.Context(), s.Admin(1), admin.KMSKeyRequest{Name: name})
		s.Must(err)
	}
}

func (s site) changeKMSKey(c admin.KMSKeyChange) {
	s.T.Helper()
	_, err := admin.ChangeKMSKey.Call(s.T.Context(), s.Admin(1), c)
	s.Must(err)
}

func (s site) disableKMSKey(name string, disabled bool) {
	s.T.Helper()
	s.changeKMSKey(admin.KMSKeyChange{Name: name, Disabled: &disabled})
}

// newTenant creates a user, and returns its ID and its client for a bucket.
func (s site) newTenant(name, bucket string) (string, bucketClient) {
	user, err := s.Admin(1).AddUser(s.T.Context(), admin.UserRequest{Name: name})
	s.Must(err)
	key, err := s.Admin(1).AddKey(s.T.Context(), admin.KeyRequest{User: user.ID})
	s.Must(err)
	c, err := remote.New(remote.Config{Endpoint: s.s3URL(1), Bucket: bucket, Region: rootKey.Region, AccessKeyID: key.ID, Secret: key.Secret})
	s.Must(err)
	s.T.Cleanup(c.Close)
	return user.ID, bucketClient{c, s}
}

// wantKey reads an object, which must use SSE-KMS with the named key.
func (b bucketClient) wantKey(key, name string) {
	b.site.T.Helper()
	h := b.ok("GET", key, "", "").Header
	if h.Get(sse.AlgorithmHeader) != "aws:kms" || sse.KeyName(h.Get(sse.KeyIDHeader)) != name {
		b.site.T.Errorf("%s/%s has the encryption %q with the key %q, want the key %q", b.Bucket(), key, h.Get(sse.AlgorithmHeader), h.Get(sse.KeyIDHeader), name)
	}
}

func (b bucketClient) changeKey(key, name string) {
	b.site.T.Helper()
	b.ok("PUT", key, "", "", withKey(name, "X-Amz-Copy-Source", b.Bucket()+"/"+key)...)
}

func TestSSEKMS(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	vault := transittest.New(t)
	oldSite := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "mirrored") }))
	t.Cleanup(oldSite.Close)
	first := startSite(t, 1, func(c *node.Config) {
		c.MinIOKMSSecretKey, c.BucketLogInterval = volumetest.KMSKey, 50*time.Millisecond
		c.FetchHosts, c.FetchPublic = []string{oldSite.Listener.Addr().String()}, netip.Addr.IsLoopback
	})
	second := startSite(t, 1, func(c *node.Config) { c.Vault = vault.Config() })
	first.createKMSKeys("a", "b")
	second.createKMSKeys("a", "b")
	_, err := admin.CreateKMSKey.Call(t.Context(), second.Admin(1), admin.KMSKeyRequest{Name: "external", Transit: vault.CreateKey("external").String()})
	second.Must(err)
	vault.SetDown(true)
	first.createKMSKeys("external")

	for name, test := range map[string]func(s, other site, name string){
		"ordinary": kmsKeysReachTheDestination, "replica": kmsKeysReachTheDestination, "replica-versioned": kmsKeysReachTheDestination,
		"ordinary-failing": kmsFailuresAffectOnlyTheirObjects, "replica-failing": kmsFailuresAffectOnlyTheirObjects,
		"ordinary-rules": kmsRulesApply, "replica-rules": kmsRulesApply,
		"ordinary-tenant": kmsKeysNeedAGrant, "replica-tenant": kmsKeysNeedAGrant,
		"ordinary-lost": kmsCopiesWithALostKeyAreSentAgain, "replica-lost": kmsCopiesWithALostKeyAreSentAgain,
		"replica-lost-versioned": kmsCopiesWithALostKeyAreSentAgain, "replica-healing": kmsKeyLossReachesTheSource,
		"delegate": kmsKeysNeedAGrantToTheAuthorOfTheRule,
		"mirror":   func(s, _ site, name string) { mirrorsAndLogsUseTheOwnersKey(s, name, oldSite.URL) },
		"ignoring": kmsIsNeverDroppedSilently, "replica-back": kmsVersionsAreCopiedBack,
		"migrated": kmsObjectsAreMigrated, "volume": kmsObjectsOfAVolumeStayPublic, "restored": kmsKeysAreRestored,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(first.in(t), second.in(t), name)
		})
	}
}

// addByName adds a replica or an ordinary bucket, as the name says.
func (s site) addByName(name string, other site, users ...string) *destination {
	other.ok("PUT", "/"+name, "")
	if strings.HasPrefix(name, "replica") {
		s.Must(other.Admin(1).MakeReplica(s.T.Context(), name))
	}
	return s.addDestination(name, other.s3URL(1), name, true, users...)
}

func kmsKeysReachTheDestination(s, other site, name string) {
	source, d := s.newSource(name), s.addByName(name, other)
	if strings.HasSuffix(name, "versioned") {
		source.ok("PUT", "", "versioning", versioningOn)
	}
	var sent atomic.Int64
	var gotContext atomic.Bool
	inject(counting(&sent, func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Header.Get(sse.ContextHeader) == kmsContext {
			gotContext.Store(true)
		}
		store.ServeHTTP(w, r)
	}), d)
	source.replicate(ruleTo(name))
	source.ok("PUT", "small", "", "secret", withKey("a", sse.ContextHeader, kmsContext)...)
	source.putParts("parts", []int{10}, withKey("b")...)
	source.awaitIdle()
	d.wantKey("small", "a")
	d.wantKey("parts", "b")
	q := admin.VerifyRequest{Bucket: name, Target: name, Bytes: true}
	if _, found, err := s.verify(q); err != nil || len(found) > 0 || name == "ordinary" && !gotContext.Load() { // for a replica, this compares the context
		s.T.Errorf("the comparison finds %q: %v; the context was sent: %t", found, err, gotContext.Load())
	}

	sent.Store(0)
	source.changeKey("small", "b")
	source.awaitIdle()
	d.wantKey("small", "b")
	d.wantBody("small", "secret")
	if name != "ordinary" && sent.Load() > 0 {
		s.T.Errorf("the change of key sent %d bytes", sent.Load())
	}
}

func kmsFailuresAffectOnlyTheirObjects(s, other site, name string) {
	source, d := s.newSource(name), s.addByName(name, other)
	missing, disabled := name+"-missing", name+"-disabled"
	s.createKMSKeys(missing, disabled)
	other.createKMSKeys(disabled)
	for _, key := range []string{missing, disabled, "external"} {
		source.ok("PUT", key, "", "secret", withKey(key)...)
	}
	s.disableKMSKey(disabled, true)
	source.replicate(ruleTo(name))
	for _, key := range []string{missing, disabled, "external"} {
		source.awaitStatus(key, "FAILED")
	}
	source.settle()
	source.awaitState(admin.FeedFailing, "KMS")

	other.createKMSKeys(missing)
	s.disableKMSKey(disabled, false)
	for _, key := range []string{missing, disabled} {
		source.awaitStatus(key, "COMPLETED")
		d.wantKey(key, key)
	}
	s.disableKMSKey(disabled, true)
	other.disableKMSKey(missing, true)
	want := []string{admin.FoundMissingAtTarget + " external", admin.FoundNotCompared + " " + disabled, admin.FoundNotCompared + " " + missing}
	if _, found, err := s.verify(admin.VerifyRequest{Bucket: name, Target: name, Bytes: true}); err != nil || !slices.Equal(found, want) {
		s.T.Errorf("the comparison finds %q, want %q: %v", found, want, err)
	}
}

func kmsRulesApply(s, other site, name string) {
	source, d := s.newSource(name), s.addByName(name, other)
	const replicaKey = "<EncryptionConfiguration><ReplicaKmsKeyID>b</ReplicaKmsKeyID></EncryptionConfiguration>"
	off := ruleTo(name, "<Priority>2</Priority><Prefix>off</Prefix>", kmsObjectsOff)
	source.replicate(off, strings.Replace(ruleTo(name), "</Destination>", replicaKey+"</Destination>", 1))
	if got := source.ok("GET", "", "replication", "").Body; !strings.Contains(got, replicaKey) || !strings.Contains(got, kmsObjectsOff) {
		s.T.Errorf("the rules are read back as %s", got)
	}
	source.ok("PUT", "off", "", "secret", withKey("a")...)
	source.ok("PUT", "on", "", "secret", withKey("a")...)
	source.awaitIdle()
	d.wantKey("on", "b")
	source.awaitStatus("off", "")
	want := []string{admin.FoundMissingAtTarget + " off"}
	if name == "replica-rules" { // its copy keeps the key of the earlier rule
		source.replicate(off, ruleTo(name))
		want = slices.Insert(want, 0, admin.FoundAttributesDiffer+" on")
	}
	if _, found, err := s.verify(admin.VerifyRequest{Bucket: name, Target: name}); err != nil || !slices.Equal(found, want) {
		s.T.Errorf("the comparison finds %q, want %q: %v", found, want, err)
	}
}

// The bucket belongs to a tenant, and root writes objects with a key that the tenant may not use.
func kmsKeysNeedAGrant(s, other site, name string) {
	user, tenant := s.newTenant(name, name)
	tenant.ok("PUT", "", "", "")
	tenant.ok("PUT", "", "policy", fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::%s/*"}]}`, name))
	d := s.addByName(name, other, user)
	s.createKMSKeys(name)
	other.createKMSKeys(name)
	tenant.replicate(ruleTo(name))
	for key, body := range map[string]string{"full": "secret", "empty": ""} {
		s.ok("PUT", "/"+name+"/"+key, body, withKey(name)...)
		if tenant.awaitStatus(key, "FAILED"); d.has(key) {
			s.T.Errorf("%q was replicated without a grant", key)
		}
	}
	s.changeKMSKey(admin.KMSKeyChange{Name: name, Grant: []string{user}})
	tenant.awaitStatus("full", "COMPLETED")
	d.wantKey("full", name)
}

func kmsKeysNeedAGrantToTheAuthorOfTheRule(s, other site, name string) {
	owner := s.newSource(name)
	user, delegate := s.newTenant(name, name)
	owner.ok("PUT", "", "policy", fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":%q},`+
		`"Action":["s3:GetObject","s3:PutReplicationConfiguration"],"Resource":["arn:aws:s3:::%[2]s","arn:aws:s3:::%[2]s/*"]}]}`, user, name))
	d := s.addByName(name, other, user)
	delegate.replicate(ruleTo(name))
	owner.ok("PUT", "k", "", "secret", withKey("a")...)
	if owner.awaitStatus("k", "FAILED"); d.has("k") {
		s.T.Error("the object was replicated for a user who may not use its key")
	}
}

func kmsIsNeverDroppedSilently(s, other site, name string) {
	source, d := s.newSource(name), s.addByName(name, other)
	var writes, looks atomic.Int64
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut {
			writes.Add(1)
		} else if r.Method == http.MethodHead {
			looks.Add(1)
		}
		r.Header.Del(sse.AlgorithmHeader)
		r.Header.Del(sse.KeyIDHeader)
		r.Header.Del("Authorization")
		rootKey.Sign(r, "UNSIGNED-PAYLOAD", time.Now())
		store.ServeHTTP(w, r)
	}, d)
	source.replicate(ruleTo(name))
	source.ok("PUT", "k", "", "secret", withKey("a")...)
	source.awaitState(admin.FeedFailing, "without SSE-KMS")
	before := looks.Load()
	s.Eventually("two retries", func() bool { return looks.Load() > before+1 })
	if source.awaitStatus("k", "FAILED"); writes.Load() != 1 {
		s.T.Errorf("the object was written %d times", writes.Load())
	}
}

func kmsVersionsAreCopiedBack(s, other site, name string) {
	source, d := s.newSource(name), s.addByName(name, other)
	s.createKMSKeys(name)
	other.createKMSKeys(name)
	source.ok("PUT", "", "versioning", versioningOn)
	source.ok("PUT", "", "encryption", kmsDefault(name))
	d.ok("PUT", "", "encryption", strings.NewReplacer("aws:kms", "AES256", "<KMSMasterKeyID></KMSMasterKeyID>", "").Replace(kmsDefault("")))
	source.replicate(ruleTo(name))
	version := versionOf(source.ok("PUT", "k", "", "secret"))
	source.awaitIdle()
	s.Await("the replica knows the default key", func() error {
		status, err := other.Admin(1).ReplicaStatus(s.T.Context(), name)
		if got := status.SourceDefaults; err == nil && (got == nil || got.KMSKey != name || !got.LacksEncryption) {
			err = fmt.Errorf("%+v", got)
		}
		return err
	})
	source.ok("DELETE", "", "encryption", "")
	source.ok("DELETE", "k", version, "")
	s.disableKMSKey(name, true)
	source.wantReview(copyBack, d, true, "conflict k")
	s.disableKMSKey(name, false)
	source.wantReview(copyBack, d, false, "copy k")
	source.wantKey("k", name)
}

func kmsObjectsAreMigrated(s, other site, name string) {
	old := other.newSource(name)
	other.createKMSKeys(name, "only-there")
	s.createKMSKeys(name)
	old.ok("PUT", "kept", "", "secret", withKey(name)...)
	old.ok("PUT", "other", "", "secret", withKey("only-there")...)
	s.newSource(name).ok("PUT", "", "encryption", kmsDefault("b"))
	m := s.newMigration(name, other.asSource(), name)
	m.startPaused()
	here := m.bucket()
	user, tenant := s.newTenant(name, name)
	here.ok("PUT", "", "policy", fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":%q},"Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}]}`, user, name))
	if r, err := tenant.try("GET", "kept", "", ""); r.Status != http.StatusForbidden || !remote.AboutKMSKey(err) {
		s.T.Errorf("a read of a stub without a grant: %v", err)
	}
	s.disableKMSKey(name, true)
	if _, err := here.try("GET", "kept", "", ""); remote.Code(err) != "KMS.DisabledException" {
		s.T.Errorf("a read of a stub with a disabled key: %v", err)
	}
	s.disableKMSKey(name, false)
	copies := s.newSource(name + "-copies")
	copies.ok("PUT", "copy", "", "", "X-Amz-Copy-Source", name+"/kept")
	copies.wantKey("copy", name)

	m.start()
	m.until("all is copied", func(status admin.Migration) bool { return status.Left.Versions == 0 })
	here.wantKey("kept", name)
	here.wantKey("other", "b")
	s.Eventually("the event about the key", func() bool {
		list, err := s.Admin(1).Events(s.T.Context(), 1000)
		return err == nil && strings.Contains(fmt.Sprint(list), "such as \"only-there\"")
	})
}

func kmsObjectsOfAVolumeStayPublic(s, _ site, name string) {
	w := volumetest.New(s.T, volumetest.Options{KMSKey: volumetest.KMSKey})
	w.Bucket(name, volumetest.Settings{
		Encryption: kmsDefault("unknown"),
		Policy:     `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["arn:aws:s3:::volume/*"]}]}`,
	})
	w.Put(name, "k", volumetest.Object{Data: []byte("public"), SSEKMS: true})
	_, err := s.Admin(1).AddTarget(s.T.Context(), admin.TargetRequest{Name: name, Type: "s3", URL: new(target.VolumeURL(w.Dir))})
	s.Must(err)
	m := &migration{site: s, name: name}
	m.start()
	status := m.until("all is copied", func(status admin.Migration) bool { return !status.Indexed.IsZero() && status.Left.Versions == 0 })
	if !strings.Contains(fmt.Sprint(status), `"unknown" does not exist here`) {
		s.T.Errorf("no warning about the default key: %+v", status)
	}
	minioKey, _, _ := strings.Cut(volumetest.KMSKey, ":")
	m.bucket().wantKey("k", minioKey)
	m.bucket().ok("PUT", "new", "", "text")
	m.bucket().wantKey("new", minioKey)
	r, err := http.NewRequestWithContext(s.T.Context(), http.MethodGet, s.s3URL(1)+"/volume/k", nil)
	s.Must(err)
	resp, err := http.DefaultClient.Do(r)
	s.Must(err)
	if s.Must(resp.Body.Close()); resp.StatusCode != http.StatusOK {
		s.T.Errorf("an anonymous read has the status %d", resp.StatusCode)
	}
}

func mirrorsAndLogsUseTheOwnersKey(s site, name, oldSite string) {
	b := s.newSource(name)
	user, reader := s.newTenant(name, name)
	b.ok("PUT", "", "encryption", kmsDefault("a"))
	b.ok("PUT", "", "policy", fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":%q},`+
		`"Action":["s3:GetObject","s3:ListBucket"],"Resource":["arn:aws:s3:::%[2]s","arn:aws:s3:::%[2]s/*"]}]}`, user, name))
	s.putQingStorSetting(name, "mirror", `{"source_site":"`+oldSite+`/"}`)
	s.putQingStorSetting(name, "logging", `{"target_bucket":"`+name+`","target_prefix":"in/"}`)
	if r, err := reader.try("GET", "k", "", ""); r.Status != http.StatusForbidden {
		s.T.Errorf("a read without a grant: %v", err)
	}
	s.Eventually("the mirrored object and a log", func() bool {
		list := b.ok("GET", "", "", "").Body
		return strings.Contains(list, "<Key>k</Key>") && strings.Contains(list, "<Key>in/")
	})
	b.wantKey("k", "a")
}

func kmsKeysAreRestored(s, _ site, name string) {
	b := s.newSource(name)
	s.createKMSKeys(name, name+"-deleted")
	b.ok("PUT", "", "versioning", versioningOn)
	b.ok("PUT", "k", "", "secret", withKey(name)...)
	b.ok("PUT", "skipped", "", "secret", withKey(name+"-deleted")...)
	before := time.Now()
	s.Eventually("the clock has moved", func() bool { return time.Since(before) > 2*time.Millisecond })
	b.changeKey("k", "b")
	b.changeKey("skipped", "b")
	s.disableKMSKey(name, true)
	s.Eventually("the key is deleted", func() bool {
		p, err := admin.DeleteKMSKey.Call(s.T.Context(), s.Admin(1), admin.KMSKeyDeletion{Name: name + "-deleted", AllowDataLoss: true})
		s.Must(err)
		return p.Deleted
	})
	_, err := s.Admin(1).BeginRestore(s.T.Context(), admin.RestoreRequest{Bucket: name, To: before, Inexact: true})
	s.Must(err)
	s.Eventually("the restore has ended", func() bool {
		r, err := s.Admin(1).BucketRestore(s.T.Context(), name)
		return err == nil && r.Ended() && r.Skipped == 1
	})
	s.disableKMSKey(name, false)
	b.wantKey("k", name)
	b.wantKey("skipped", "b")
}
