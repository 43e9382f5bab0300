package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// get returns the headers and the body of a GET that root sends to the S3 API.
func (n realNode) get(target string) string {
	n.t.Helper()
	r, err := n.cluster.S3(1).Do(n.t.Context(), http.MethodGet, target, "")
	n.cluster.Must(err)
	return fmt.Sprintf("%v %s", r.Header, r.Body)
}

// wantGet checks that a response has each part, or lacks it if it starts with "!".
func (n realNode) wantGet(target string, parts ...string) {
	n.t.Helper()
	got := n.get(target)
	for _, part := range parts {
		if text, lacks := strings.CutPrefix(part, "!"); strings.Contains(got, text) == lacks {
			n.t.Errorf("GET %s: want %s in:\n%s", target, part, got)
		}
	}
}

func TestBucketRules(t *testing.T) {
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	for name, test := range map[string]func(realNode){
		"lifecycle": testLifecycleRules, "notifications": testNotificationRules, "replication": testReplicationRules,
		"public access": testPublicAccess, "hostile text": testRulesObeyNoText,
		"several buckets": testKeyForSeveralBuckets, "QingStor rules": testQingStorRulesStay,
	} {
		t.Run(name, func(t *testing.T) { test(realNode{t, cluster}) })
	}
}

func testLifecycleRules(n realNode) {
	n.must("bucket create archive")
	n.wantS3(200, rootKey, "PUT /archive/logs/a", "a")
	n.wantS3(200, rootKey, "PUT /archive/other", "a")
	n.wantS3(200, rootKey, "PUT /archive?lifecycle", `<LifecycleConfiguration><Rule><ID>theirs</ID><Status>Enabled</Status><Filter><Prefix>x/</Prefix></Filter>
		<Expiration><Date>2099-01-01T00:00:00Z</Date></Expiration><Transition><Days>40</Days><StorageClass>STANDARD_IA</StorageClass></Transition></Rule></LifecycleConfiguration>`)
	_, theirs, _ := strings.Cut(strings.TrimSuffix(strings.TrimSpace(n.get("/archive?lifecycle")), "</LifecycleConfiguration>"), "<Rule>")
	for line, problem := range map[string]string{
		"": "give --expire-days", "--expire-days 0": "at least 1", "--expire-days 1 --prefix=": "--prefix is empty", "--expire-days 1 --tag a": "KEY=VALUE",
		"--expire-days 1 --prefix a --prefix b": "only once", "--expire-days 1 --larger-than x": "invalid --larger-than",
	} {
		n.want(2, problem, "lifecycle set archive "+line)
	}
	for line, problem := range map[string]string{
		"--expire-days 1 --prefix logs/*": "wildcard", "--expire-days 100001": "positive integer", "--abort-upload-days 1 --tag a=b": "cannot be specified",
		"--expire-days 1 --expire-delete-markers": "leave out", "--expire-days 1 --prefix x/": `"theirs" already expires`,
	} {
		n.want(1, problem, "lifecycle set archive "+line)
	}
	n.want(1, "bucket not found", "lifecycle set absent --expire-days 1")
	n.want(0, "Would add rule rule-1: objects with prefix logs/: delete permanently after 30 days", "lifecycle set archive --prefix logs/ --expire-days 30 --dry-run")
	n.wantGet("/archive?lifecycle", "!rule-1")

	n.want(0, "Added rule rule-1", "lifecycle set archive --prefix logs/ --expire-days 30")
	n.must("lifecycle set archive --prefix logs/ --expire-days 30")
	n.wantGet("/archive/logs/a", `rule-id="rule-1"`)
	n.wantGet("/archive/other", "!rule-id")
	n.want(1, "--id", "lifecycle set archive --prefix logs/ --expire-days 90")
	n.want(0, "It was: objects with prefix logs/: delete permanently after 30 days", "lifecycle set archive --prefix logs/ --expire-days 90 --id rule-1")
	n.want(0, "versioning is off", "lifecycle set archive --id v --prefix p --tag k=v --larger-than 1KiB --noncurrent-days 3 --keep-noncurrent 2")
	n.wantGet("/archive?lifecycle", theirs, "<Days>90<", "!<Days>30<", "!rule-2",
		"<And><Prefix>p</Prefix><Tag><Key>k</Key><Value>v</Value></Tag><ObjectSizeGreaterThan>1024<", "<NoncurrentDays>3</NoncurrentDays><NewerNoncurrentVersions>2<")
	n.want(0, "theirs: objects with prefix x/: delete permanently from 2099-01-01", "lifecycle show archive")
	n.want(0, `set lifecycle rule bucket="archive"`, "events")

	n.want(2, "--id or --all", "lifecycle remove archive")
	n.want(1, "no lifecycle rule", "lifecycle remove archive --id absent")
	n.want(0, "Would remove", "lifecycle remove archive --all --dry-run")
	n.want(0, "Removed rule rule-1", "lifecycle remove archive --id rule-1")
	n.wantGet("/archive?lifecycle", theirs, "!rule-1")
	n.want(0, "has no lifecycle rules", "lifecycle remove archive --all")
	n.wantS3(404, rootKey, "GET /archive?lifecycle", "")
}

func testNotificationRules(n realNode) {
	var mu sync.Mutex
	var received string
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		received += r.URL.Path + " " + string(body) + "\n"
	}))
	defer hook.Close()
	n.must("bucket create events")
	n.must("target add hook --type webhook --url " + hook.URL + "/new")
	n.must("target add older --type webhook --url " + hook.URL + "/older")
	n.wantS3(200, rootKey, "PUT /events?notification",
		`<NotificationConfiguration><TopicConfiguration><Id>theirs</Id><Topic>arn:aws:sns:::older</Topic><Event>s3:ObjectCreated:*</Event></TopicConfiguration></NotificationConfiguration>`)
	n.want(1, "target not found", "bucket notification set events --target absent")
	n.want(1, "Nonsense", "bucket notification set events --target hook --events s3:Nonsense")
	n.want(1, "wildcard", "bucket notification set events --target hook --suffix *.jpg")
	n.want(1, "needs the type s3", "bucket replication set events --target hook")
	n.must("user create owner")
	n.must("bucket create owned --owner owner")
	n.want(1, "may not use the target hook", "bucket notification set owned --target hook")

	for range 2 {
		n.must("bucket notification set events --target hook --suffix .jpg")
	}
	n.wantGet("/events?notification", "<Topic>arn:aws:sns:::older<", "<Queue>arn:aws:sqs:::hook<", "!rule-2")
	n.wantS3(200, rootKey, "PUT /events/a.txt", "a")
	n.wantS3(200, rootKey, "PUT /events/b.jpg", "b")
	n.cluster.Eventually("three messages", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return strings.Count(received, "/older ") == 2 && strings.Count(received, "/new ") == 1 && strings.Count(received, `"key":"b.jpg"`) == 2
	})
	n.must("target remove older --force") // a rule without a target must not keep others from being changed
	n.must("bucket notification remove events --id rule-1")
	n.wantGet("/events?notification", "theirs", "!hook")
	n.must("bucket notification remove events --all")
	n.wantGet("/events?notification", "!theirs")
	n.must("target remove hook")
}

func testReplicationRules(n realNode) {
	n.must("bucket create source --versioning")
	n.must("bucket create copy")
	n.must("bucket replica copy")
	key := n.newKey("key create --bucket copy --replication")
	n.want(0, "replication copy", "key list")
	n.wantS3(403, key, "GET /source", "")
	n.must("target add site2 --type s3 --bucket copy --url http://"+n.cluster.Addrs(1).S3+" --access-key-id "+key.ID+" --secret-file", n.file(key.Secret))
	n.want(1, "cannot receive notifications", "bucket notification set source --target site2")
	n.wantS3(200, rootKey, "PUT /source/a/1", "existing")
	n.wantS3(200, rootKey, "PUT /source/b/1", "existing")
	n.wantS3(200, rootKey, "PUT /source?replication", `<ReplicationConfiguration><Role>r</Role><Rule><ID>theirs</ID><Status>Enabled</Status><Priority>5</Priority>
		<Filter><Prefix>a/</Prefix></Filter><Destination><Bucket>arn:aws:s3:::site2</Bucket></Destination></Rule></ReplicationConfiguration>`)
	n.want(1, "--priority", "bucket replication set source --target site2")
	n.want(1, "--priority", "bucket replication set source --target site2 --priority 5")
	for range 2 {
		n.want(0, "permanent deletes: yes; priority 6", "bucket replication set source --target site2 --prefix b/ --deletes")
	}
	n.wantGet("/source?replication", "<Role>r<", "<ID>theirs</ID><Priority>5<", "<DeleteReplication><Status>Enabled<", "!rule-2")
	n.cluster.Eventually("both copies", func() bool {
		return n.s3(rootKey, "GET /copy/a/1", "") == 200 && n.s3(rootKey, "GET /copy/b/1", "") == 200
	})
	n.wantS3(204, rootKey, "DELETE /source/b/1", "")
	n.cluster.Eventually("the delete", func() bool { return n.s3(rootKey, "GET /copy/b/1", "") == 404 })
	n.want(1, "is a replica", "object undelete copy b/1")
	n.must("object undelete source b/1")
	n.cluster.Eventually("the undelete", func() bool { return n.s3(rootKey, "GET /copy/b/1", "") == 200 })
	n.must("bucket replication remove source --id rule-1")
	n.wantGet("/source?replication", "theirs", "!rule-1")
	n.must("bucket replication remove source --all")
	n.wantS3(404, rootKey, "GET /source?replication", "")
}

func testPublicAccess(n realNode) {
	var anonymous admin.NewKey
	n.must("bucket create files")
	for _, key := range []string{"pub/a", "pub/secret", "img/a", "private"} {
		n.wantS3(200, rootKey, "PUT /files/"+key, "a")
	}
	const deny = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files/pub/secret"}`
	n.wantS3(204, rootKey, "PUT /files?policy", policyOf(deny))
	n.want(0, "is private", "bucket public show files")
	n.want(2, "--prefix is empty", "bucket public set files --prefix=")
	n.want(1, "wildcards", "bucket public set files --prefix *")
	n.want(0, "Anyone can download objects with prefix pub/", "bucket public set files --prefix pub/")
	n.must("bucket public set files --prefix img/")
	for request, status := range map[string]int{"GET /files/pub/a": 200, "GET /files/img/a": 200, "GET /files/pub/secret": 403, "GET /files/private": 403, "GET /files": 403, "PUT /files/pub/b": 403} {
		n.wantS3(status, anonymous, request, "")
	}
	n.want(1, "no public prefix", "bucket public remove files --prefix pub")
	n.must("bucket public remove files --prefix pub/")
	n.wantS3(403, anonymous, "GET /files/pub/a", "")
	n.wantS3(200, anonymous, "GET /files/img/a", "")
	n.must("bucket public set files")
	n.want(3, "may still be public", "bucket public remove files --prefix img/")
	n.want(0, "is private", "bucket public remove files")
	n.wantGet("/files?policy", deny, "!Allow")

	const conditional = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files/*","Condition":{"Bool":{"aws:SecureTransport":"false"}}}`
	n.wantS3(204, rootKey, "PUT /files?policy", policyOf(conditional))
	n.want(3, "other statements", "bucket public remove files")
	n.wantS3(200, anonymous, "GET /files/private", "")
	n.want(0, "is private", "bucket public remove files --block")
	n.wantS3(403, anonymous, "GET /files/private", "")
	n.want(1, "Block Public Access", "bucket public set files")
	n.wantGet("/files?policy", "SecureTransport", `!"AWS"`)
	n.must("bucket public set files --unblock")
	n.wantS3(200, anonymous, "GET /files/private", "")
	n.wantGet("/files?publicAccessBlock", "<IgnorePublicAcls>true<")

	n.must("bucket create created --download --object-lock")
	n.want(0, "is private", "bucket public remove created")
	n.wantS3(404, rootKey, "GET /created?policy", "")
	n.wantGet("/created?object-lock", "Enabled")
	n.must("bucket website created")
	n.want(3, "website", "bucket public remove created")
}

func testQingStorRulesStay(n realNode) {
	put := func(setting, body string) {
		n.t.Helper()
		resp, err := n.cluster.Client(1).Do(n.t.Context(), qsclient.Request{
			Method: http.MethodPut, Bucket: "qingstor", Query: url.Values{setting: {""}}, Body: strings.NewReader(body), Size: int64(len(body)),
		})
		n.cluster.Must(err)
		defer resp.Body.Close()
		if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
			n.t.Fatalf("PUT %s: status %d: %s", setting, resp.StatusCode, text)
		}
	}
	n.must("bucket create qingstor")
	put("lifecycle", `{"rule": [{"id": "theirs", "status": "enabled", "filter": {"prefix": "a/"}, "expiration": {"days": 9}}]}`)
	n.want(0, "QingStor API; they stay", "lifecycle set qingstor --abort-upload-days 2")
	n.wantGet("/qingstor?lifecycle", "<ID>theirs<", "<Days>9<", "<DaysAfterInitiation>2<")

	put("policy", `{"statement": [{"id": "theirs", "user": "*", "action": ["get_object"], "effect": "allow", "resource": ["qingstor/a/*"]}]}`)
	n.want(1, "QingStor API", "bucket public set qingstor")
	n.want(3, "other statements", "bucket public remove qingstor")
	n.wantS3(200, rootKey, "PUT /qingstor/a/1", "a")
	n.wantS3(200, admin.NewKey{}, "GET /qingstor/a/1", "")

	const hook = "http://127.0.0.1:1/qingstor" // no event is sent
	n.must("target add qs --type webhook --url " + hook)
	put("notification", `{"notifications": [{"id": "theirs", "event_types": ["create_object"], "cloudfunc": "notifier", "notify_url": "`+hook+`"}]}`)
	n.want(1, "QingStor API", "bucket notification set qingstor --target qs --prefix b")
	n.want(0, "theirs: all objects: send create_object to qs", "bucket notification show qingstor")
	n.want(0, "no notification rules", "bucket notification remove qingstor --id theirs")
}

func testRulesObeyNoText(n realNode) {
	n.must("bucket create hostile --versioning")
	for aim, text := range hostile.Texts {
		n.s3(rootKey, "PUT /hostile/"+url.PathEscape(text), "a")
		n.s3(rootKey, "DELETE /hostile/"+url.PathEscape(text), "")
		for _, args := range [][]string{
			{"lifecycle set hostile --expire-days 1 --prefix", text, "--id", text}, {"lifecycle show hostile"}, {"lifecycle remove hostile --all"},
			{"bucket public set hostile --prefix", text}, {"object versions hostile", text}, {"object undelete hostile", text}, {"object undelete hostile", text},
		} {
			_, stdout, stderr := n.run(args[0], args[1:]...)
			if err := hostile.Harm(stdout + stderr); err != nil || stdout+stderr == "" {
				n.t.Errorf("%s: %s: %v", aim, args[0], err)
			}
		}
	}
}

func testKeyForSeveralBuckets(n realNode) {
	for _, name := range []string{"one", "two", "three"} {
		n.must("bucket create " + name)
	}
	key := n.newKey("key create --bucket two --bucket one --prefix app/")
	for _, k := range []admin.NewKey{key, n.newKey("key rotate " + key.ID)} {
		for request, status := range map[string]int{
			"PUT /one/app/a": 200, "PUT /two/app/a": 200, "GET /two?prefix=app/": 200, "GET /two": 403, "PUT /two/a": 403, "PUT /three/app/a": 403, "DELETE /one?policy": 403,
		} {
			n.wantS3(status, k, request, "")
		}
		n.want(0, "scope read-write one/app/, two/app/", "key show "+k.ID)
	}
	n.must("user create someone")
	n.must("bucket create foreign --owner someone")
	n.want(1, "different owners", "key create --bucket one --bucket foreign")
	n.want(1, "invalid bucket name", "key create --bucket one --bucket t*")
	n.want(2, "once for each", "key create --bucket one,two")
	n.want(0, "typo does not exist", "key create --bucket one --bucket typo")
}

func TestConcurrentChangesDropNoRule(t *testing.T) {
	testtier.Gate(t)
	n := realNode{t, testcluster.Start(t, 3, layout.Scheme{})}
	n.must("bucket create shared")
	n.must("target add hook --type webhook --url http://" + n.cluster.Addrs(1).S3)
	const writers = 9
	var wg sync.WaitGroup
	for i := range writers {
		wg.Go(func() {
			for _, line := range []string{"lifecycle set shared --expire-days 1", "bucket public set shared", "bucket notification set shared --target hook"} {
				n.want(0, "", fmt.Sprintf("%s --prefix p%d/ --admin http://%s", line, i, n.cluster.Addrs(1+i%3).Admin))
			}
		})
	}
	wg.Wait()
	for i := range writers {
		for _, setting := range []string{"lifecycle", "policy", "notification"} {
			n.wantGet("/shared?"+setting, fmt.Sprintf("p%d/", i))
		}
	}
}
