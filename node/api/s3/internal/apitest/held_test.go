package apitest

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testhold"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// These tests hold open a request for each row of permissionRows, which has every route of both APIs.

// heldRows adds the requests of the replica protocol that stream a payload.
func heldRows() []permissionRow {
	const version = "X-Partstore-Replica-Version: etag=321c3cf486ed509164edec1e1981fec8&modified=2026-01-01T00%3A00%3A00Z&size=7"
	put := permissionRow{op: replicaPut, request: call("POST", "?partstore-replica=put&source=1&key=new", "payload", version)}
	return append(slices.Clone(permissionRows), put)
}

const replicaPut = "WriteReplica with a payload"

// captured is a transport that keeps a request instead of sending it.
type captured struct{ request *http.Request }

func (c *captured) RoundTrip(r *http.Request) (*http.Response, error) {
	c.request = r
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// build signs a request. One to the S3 API that has no body gets one, with a signature that makes the
// node wait for it.
func (l *permissionLab) build(who identity, byQingStor bool, r request) *http.Request {
	l.T.Helper()
	r = l.fillRequest(r)
	if byQingStor {
		as, transport := *l.qingstor, &captured{}
		as.AccessKeyID, as.SecretAccessKey, as.HTTP = who.key, who.secret, &http.Client{Transport: transport}
		(&server{T: l.T, qingstor: &as}).askQingStor(r)
		return transport.request
	}
	r.signer = &signature.Signer{AccessKeyID: who.key, Secret: who.secret, Region: "r"}
	switch {
	case strings.HasPrefix(r.body, "--XX"):
		r = l.signForm(r)
	case strings.TrimSpace(r.body) == "":
		r.body += " "
		r.spoil = withoutContentHash(who, r.body)
	}
	return r.build(l.T, l.endpoint)
}

func withoutContentHash(who identity, body string) func(*http.Request) {
	return func(r *http.Request) {
		r.Header.Del("X-Amz-Content-Sha256")
		signed, date := map[string]string{"host": r.URL.Host}, r.Header.Get("X-Amz-Date")
		for name := range r.Header {
			if strings.HasPrefix(name, "X-Amz-") {
				signed[strings.ToLower(name)] = r.Header.Get(name)
			}
		}
		names, lines := slices.Sorted(maps.Keys(signed)), ""
		for _, name := range names {
			lines += name + ":" + signed[name] + "\n"
		}
		list, scope := strings.Join(names, ";"), date[:8]+"/r/s3/aws4_request"
		canonical := fmt.Sprintf("%s\n%s\n%s\n%s\n%s\n%x", r.Method, r.URL.EscapedPath(), r.URL.Query().Encode(), lines, list, sha256.Sum256([]byte(body)))
		sum := []byte("AWS4" + who.secret)
		for _, piece := range append(strings.Split(scope, "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256([]byte(canonical)))) {
			h := hmac.New(sha256.New, sum)
			h.Write([]byte(piece))
			sum = h.Sum(nil)
		}
		r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", who.key, scope, list, sum))
	}
}

// heldRequest is the request of a row, with the lab as it was for that row.
type heldRequest struct {
	*testhold.Request
	row   permissionRow
	lab   permissionLab
	state string
}

// hold returns nil for a request that no client can keep open: it has been answered.
func (l *permissionLab) hold(who identity, row permissionRow) *heldRequest {
	l.T.Helper()
	if row.request.method == "OPTIONS" || row.byQingStor() && row.request.body == "" {
		return nil
	}
	held := testhold.Hold(l.T, l.build(who, row.byQingStor(), row.request))
	if held == nil {
		return nil
	}
	return &heldRequest{Request: held, row: row, lab: *l}
}

// throughLastNode returns a lab that shares no connection with the held requests.
func (l permissionLab) throughLastNode() *permissionLab {
	qingstor := *l.qingstor
	qingstor.Endpoint = "http://" + l.last.Client
	l.server = &server{T: l.T, endpoint: "http://" + l.last.S3, qingstor: &qingstor}
	return &l
}

// finishAll expects each request to get one of the statuses, and to change nothing.
func finishAll(t *testing.T, all []*heldRequest, statuses ...int) {
	t.Helper()
	time.Sleep(metadata.PermissionsAge)
	for _, h := range all {
		h.state = h.lab.state()
	}
	for _, h := range all {
		if status := h.Finish(); !slices.Contains(statuses, status) {
			t.Errorf("%s %s: status %d, want one of %v", h.row.op, h.row.request.target, status, statuses)
		}
		if after := h.lab.state(); after != h.state {
			t.Errorf("%s %s changed\n%s\nto\n%s", h.row.op, h.row.request.target, h.state, after)
		}
	}
}

func onOneNodeAndThree(t *testing.T, test func(*testing.T, *permissionLab)) {
	testrace.Skip(t, "takes thousands of requests")
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			l := newPermissionLabOf(t, nodes, func(c *node.Config) { c.StallTimeout = testwait.Timeout })
			test(t, l)
		})
	}
}

// batches keeps requests from being open for so long that they time out on a busy machine.
func batches() func(func([]permissionRow) bool) { return slices.Chunk(heldRows(), 40) }

func TestHeldRequestsDoNotReachANewBucket(t *testing.T) {
	testtier.Gate(t)
	onOneNodeAndThree(t, func(t *testing.T, l *permissionLab) {
		count := 0
		for rows := range batches() {
			var all, forms []*heldRequest
			for _, row := range rows {
				if row.outsideBucket() || !strings.HasPrefix(row.request.target, "/mybucket") || row.op == "PostObject" && row.publishes() {
					continue
				}
				l.bucket = fmt.Sprint("bucket-", l.resets+1)
				l.expect(l.user, viaS3, call("PUT", "", ""), 200, "")
				if strings.Contains(row.request.target, "UPLOAD") {
					l.upload = decode[createdUpload](t, l.send(l.user, viaS3, call("POST", "/upload?uploads", ""))).ID
				}
				l.makeReplicaFor(row)
				h, other := l.hold(l.user, row), l.throughLastNode()
				if h == nil {
					l.resets++
					continue
				}
				other.expect(l.user, viaS3, call("DELETE", "", ""), 204, "")
				other.reset(row)
				other.makeReplicaFor(row)
				h.lab, l.resets = *other, other.resets
				if row.op == "PostObject" {
					forms = append(forms, h)
				} else {
					all = append(all, h)
				}
			}
			count += len(all) + len(forms)
			finishAll(t, all, http.StatusConflict)
			if len(forms) > 0 { // the node checks a form again after its fields, which can be while no bucket exists
				finishAll(t, forms, http.StatusConflict, http.StatusNotFound)
			}
		}
		wantHeld(t, count)
	})
}

func wantHeld(t *testing.T, count int) {
	t.Helper()
	if count < len(permissionRows)/2 {
		t.Errorf("only %d of %d requests could be held open", count, len(permissionRows))
	}
}

// makeReplicaFor turns the bucket into an empty replica, if the row needs one.
func (l *permissionLab) makeReplicaFor(row permissionRow) {
	if row.op == replicaPut {
		l.send(root, viaS3, call("DELETE", "/object", ""))
		l.send(root, viaS3, call("DELETE", "/tagged", ""))
		l.Must(l.admin.MakeReplica(l.T.Context(), l.bucket))
	}
}

func TestHeldRequestsEndWithTheirKey(t *testing.T) {
	testtier.Gate(t)
	onOneNodeAndThree(t, func(t *testing.T, l *permissionLab) {
		count := 0
		for rows := range batches() {
			key, err := l.admin.AddKey(t.Context(), admin.KeyRequest{User: root.id})
			l.Must(err)
			var all []*heldRequest
			for _, row := range rows {
				l.reset(row)
				l.makeReplicaFor(row)
				if h := l.hold(identity{root.id, key.ID, key.Secret}, row); h != nil {
					all = append(all, h)
				} else if row.op == replicaPut {
					t.Error("the replica refused the payload")
				}
			}
			sts := l.holdSTS(signature.Signer{AccessKeyID: key.ID, Secret: key.Secret})
			l.Must(l.lastAdmin().SetKey(t.Context(), key.ID, true))
			count += len(all)
			finishAll(t, all, http.StatusForbidden, http.StatusUnauthorized)
			for _, h := range sts {
				if status := h.Finish(); status != http.StatusForbidden {
					t.Errorf("STS: status %d", status)
				}
			}
		}
		wantHeld(t, count)
	})
}

func (l *permissionLab) lastAdmin() *admin.Client {
	c, err := admin.NewClient("http://"+l.last.Admin, testSecret)
	l.Must(err)
	return c
}

func (l *permissionLab) stsRequest(by signature.Signer, body string) *http.Request {
	r, err := http.NewRequestWithContext(l.T.Context(), "POST", l.endpoint, strings.NewReader(body))
	l.Must(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	by.SignSTS(r, []byte(body), time.Now())
	return r
}

// holdSTS holds each action that a key signs.
func (l *permissionLab) holdSTS(by signature.Signer) (all []*testhold.Request) {
	for _, action := range []string{"AssumeRole", "GetCallerIdentity"} {
		all = append(all, testhold.Hold(l.T, l.stsRequest(by, url.Values{"Action": {action}, "Version": {"2011-06-15"}}.Encode())))
	}
	return all
}

func TestHeldRequestsStayWithinTheMemoryBudget(t *testing.T) {
	testtier.Slow(t)
	const budget, requests, perConnection = 16 << 20, 100, 128 << 10
	l := newPermissionLabOf(t, 1, func(c *node.Config) { c.PayloadMemory = budget >> 20 })
	all := map[string]*http.Request{"STS": l.stsRequest(signature.Signer{AccessKeyID: testKey, Secret: testSecret}, strings.Repeat("x", 64<<10))}
	for _, row := range heldRows() {
		// Without a body of their own, all routes of the S3 API wait for one in the same place.
		if all[row.op] == nil && (row.request.body != "" || row.op == "GetObject") {
			l.reset(row)
			l.makeReplicaFor(row)
			all[row.op] = l.build(root, row.byQingStor(), l.largest(row))
		}
	}
	for op, r := range all {
		if growth := testhold.HeapGrowth(t, r, requests); growth > budget+requests*perConnection {
			t.Errorf("%s: %d requests of %d bytes take %d MiB", op, requests, r.ContentLength, growth>>20)
		}
	}
}

// largest pads the request of a row to the largest body that is not refused for its size, up to 2 MiB.
func (l *permissionLab) largest(row permissionRow) (r request) {
	for size := 2 << 20; size > len(row.request.body); size /= 2 {
		r = row.request
		padding := strings.Repeat(" ", size-len(l.fill(r.body)))
		if before, after, isForm := strings.Cut(r.body, "\r\n--XX--"); isForm {
			r.body = before + padding + "\r\n--XX--" + after
			return r
		}
		r.body += padding
		resp, err := client.Do(l.build(root, row.byQingStor(), r))
		l.Must(err)
		text, _ := io.ReadAll(resp.Body)
		if resp.Body.Close(); !strings.Contains(string(text), "larger than") {
			break
		}
	}
	return r
}

func TestHeldUploadFollowsPoliciesAndOutlivesItsURL(t *testing.T) {
	t.Parallel()
	l := newPermissionLab(t)
	l.newBucket()
	hold := func(r request) *testhold.Request { return testhold.Hold(t, l.build(l.user, viaS3, r)) }
	l.setPolicy(l.bucket, rule("Allow", l.user.id, "*", ""))
	kept, denied, tags := hold(call("PUT", "/kept", "payload")), hold(call("PUT", "/denied", "payload")), hold(call("PUT", "/object?tagging", oneTag))
	presigned := l.build(l.user, viaS3, call("PUT", "/late", "payload"))
	clear(presigned.Header)
	signature.Signer{AccessKeyID: l.user.key, Secret: l.user.secret, Region: "r"}.Presign(presigned, 3*time.Second, time.Now())
	late := testhold.Hold(t, presigned)

	l.setPolicy(l.bucket, rule("Allow", l.user.id, "*", ""), rule("Deny", "*", "PutObject:denied", ""),
		rule("Deny", "*", "PutObjectTagging:*", `"StringEquals":{"s3:RequestObjectTag/k":"new"}`))
	time.Sleep(4 * time.Second)
	if got := []int{kept.Finish(), denied.Finish(), tags.Finish(), late.Finish()}; !slices.Equal(got, []int{200, 403, 403, 200}) {
		t.Errorf("statuses %v", got)
	}
}

func TestLargestHeadersAreStored(t *testing.T) {
	t.Parallel()
	l := newPermissionLab(t)
	l.newBucket()
	long := strings.Repeat("x", 4096)
	var header []string
	for _, name := range []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type", "Expires"} {
		header = append(header, name+": "+long)
	}
	for i := range 480 {
		header = append(header, fmt.Sprintf("X-Amz-Meta-%d: v", i))
	}
	testwait.Until(l.T, "cluster version 8", func() bool { return l.send(root, viaS3, call("PUT", "/large", "payload", header...)).status == 200 })
	l.beginUpload(call("POST", "/upload?uploads", "", header...))
	if got := l.prepare(viaS3, call("HEAD", "/large", "")).header; got.Get("Expires") != long || got.Get("X-Amz-Meta-479") != "v" {
		t.Errorf("stored %.200v", got)
	}
	for i := range 40 {
		header = append(header, fmt.Sprintf("Other-%d: v", i))
	}
	resp, err := client.Do(l.build(root, viaS3, call("PUT", "/many", "payload", header...)))
	l.Must(err)
	if resp.Body.Close(); resp.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("%d header lines: status %d", len(header), resp.StatusCode)
	}
}
