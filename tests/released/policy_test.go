package released

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// policyProbe is a request whose success changes nothing that a policy asks for.
type policyProbe struct {
	method, target, header, body string
	plain                        bool // the upgrade may not take it away either
}

const openTag = "<Tagging><TagSet><Tag><Key>open</Key><Value>yes</Value></Tag></TagSet></Tagging>"

var policyProbes = []policyProbe{
	{method: "GET", target: "/a/tagged", plain: true},
	{method: "HEAD", target: "/b/plain", plain: true},
	{method: "GET", target: "/b/plain", header: "Referer: https://example.com/", plain: true},
	{method: "GET", target: "/a/tagged?versionId=null"},
	{method: "GET", target: "/a/tagged?attributes", header: "X-Amz-Object-Attributes: ETag"},
	{method: "GET", target: "/a/tagged?acl"},
	{method: "PUT", target: "/a/tagged?acl", header: "X-Amz-Acl: private"},
	{method: "GET", target: "/a/tagged?tagging", plain: true},
	{method: "GET", target: "/a/tagged?tagging&versionId=null"},
	{method: "PUT", target: "/a/tagged?tagging", body: openTag},
	{method: "DELETE", target: "/b/plain?tagging"},
	{method: "PUT", target: "/a/new", plain: true},
	{method: "PUT", target: "/b/new", header: "X-Amz-Tagging: open=yes"},
	{method: "PUT", target: "/b/new", header: "X-Amz-Server-Side-Encryption: AES256", plain: true},
	{method: "PUT", target: "/b/copy", header: "X-Amz-Copy-Source: BUCKET/a/tagged"},
	{method: "PUT", target: "/a/upload?partNumber=1&uploadId=UPLOAD", body: "part"},
	{method: "GET", target: "/a/upload?uploadId=UPLOAD"},
	{method: "DELETE", target: "/a/missing", plain: true},
	{method: "DELETE", target: "/b/missing?versionId=null"},
	{method: "POST", target: "?delete", header: "X-Amz-Checksum-Crc32: " + crc32Of(deleteMissing), body: deleteMissing, plain: true},
	{method: "HEAD"},
	{method: "GET", target: "?location"},
	{method: "GET", target: "?list-type=2&prefix=a/", plain: true},
	{method: "GET", target: "?versions", plain: true},
	{method: "GET", target: "?uploads", plain: true},
	{method: "GET", target: "?policy", plain: true},
	{method: "GET", target: "?versioning", plain: true},
	{method: "DELETE", target: "?cors", plain: true},
}

const deleteMissing = "<Delete><Object><Key>a/missing</Key></Object></Delete>"

// randomPolicy returns a policy in the vocabulary of 5c8c48c.
func randomPolicy(rnd *rand.Rand, bucket string) string {
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	some := func(prefix string, of ...string) string {
		return `["` + prefix + pick(of...) + `","` + prefix + pick(of...) + `"]`
	}
	statement := func(effect string) string {
		principal := pick(`"Principal":"*"`, `"Principal":"*"`, `"Principal":{"AWS":"usr-guest"}`)
		if effect == "Deny" {
			principal = pick(principal, principal, `"NotPrincipal":{"AWS":"usr-guest"}`, `"Principal":{"AWS":"arn:aws:iam::1:root"}`)
		}
		actions := some("s3:", "*", "*", "*", "Get*", "Put*", "Delete*", "List*", "*Tagging", "*Version*", "GetObject", "GetObjectVersion",
			"GetObjectAttributes", "GetObjectTagging", "PutObject", "PutObjectTagging", "DeleteObjectTagging", "DeleteObject",
			"DeleteObjectVersion", "ListBucket", "ListBucketVersions", "GetBucketLocation")
		condition := pick("", "", "", "", "", "", "", "",
			`"StringEquals":{"aws:userid":"usr-guest"}`, `"StringLike":{"aws:userid":"*"}`, `"StringEquals":{"aws:userid":"anonymous"}`,
			`"Null":{"aws:userid":"true"}`, `"StringNotEquals":{"s3:x-amz-server-side-encryption":"AES256"}`,
			`"StringEquals":{"s3:x-amz-server-side-encryption":"AES256"}`, `"StringEquals":{"s3:ExistingObjectTag/open":"yes"}`,
			`"ForAnyValue:StringEquals":{"s3:RequestObjectTagKeys":"open"}`, `"StringLikeIfExists":{"s3:prefix":"b/*"}`,
			`"StringLike":{"aws:Referer":"https://*"}`, `"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}`)
		if condition != "" {
			condition = `,"Condition":{` + condition + "}"
		}
		return fmt.Sprintf(`{"Effect":%q,%s,%q:%s,%q:%s%s}`, effect, principal, pick("Action", "Action", "Action", "NotAction"), actions,
			pick("Resource", "Resource", "Resource", "NotResource"), some("arn:aws:s3:::"+bucket, "", "*", "*", "/*", "/a/*", "/?/p*"), condition)
	}
	statements := `"Statement":[` + statement("Allow")
	for range 1 + rnd.IntN(3) {
		statements += "," + statement(pick("Allow", "Deny"))
	}
	if rnd.IntN(6) == 0 { // the release merged a repeated field
		statements += `],"Statement":[` + statement("Allow")
	}
	return `{"Version":"2012-10-17",` + statements + "]}"
}

type policyBucket struct{ path, upload, policy string }

// fillPolicyBucket creates what the probes need, and a random policy that the node accepts.
func (c *cluster) fillPolicyBucket(rnd *rand.Rand, name string) policyBucket {
	c.T.Helper()
	b := policyBucket{path: "/" + name}
	do := func(method, target string, h http.Header, body string) string {
		c.T.Helper()
		a := c.s3(1, method, b.path+target, h, body)
		if a.Status/100 != 2 {
			c.T.Fatalf("%s %s: %+v", method, b.path+target, a)
		}
		return a.Body
	}
	do("PUT", "", nil, "")
	do("PUT", "/a/tagged", http.Header{"X-Amz-Tagging": {"open=yes"}}, "")
	do("PUT", "/b/plain", nil, "")
	b.upload = between(do("POST", "/a/upload?uploads", http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}}, ""), "<UploadId>", "</UploadId>")
	if rnd.IntN(6) == 0 {
		do("PUT", "?publicAccessBlock", nil, "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>")
		b.policy = "(restricted) "
	}
	for {
		// Merged statements may have both Action and NotAction, which is refused.
		document := randomPolicy(rnd, name)
		if a := c.s3(1, "PUT", b.path+"?policy", nil, document); a.Status == http.StatusNoContent {
			b.policy += document
			return b
		} else if strings.Count(document, `"Statement"`) == 1 {
			c.T.Fatalf("%s: %+v", document, a)
		}
	}
}

// succeeds sends a probe, unsigned if the caller has no key.
func (c *cluster) succeeds(b policyBucket, caller testnodes.S3, p policyProbe) (bool, error) {
	fill := strings.NewReplacer("BUCKET", b.path, "UPLOAD", b.upload).Replace
	var header []string
	if name, value, ok := strings.Cut(p.header, ": "); ok {
		header = []string{name, fill(value)}
	}
	resp, err := caller.Do(c.T.Context(), p.method, b.path+fill(p.target), p.body, header...)
	if err == nil && resp.Status/100 != 2 && resp.Status != http.StatusForbidden {
		err = fmt.Errorf("%d %s", resp.Status, resp.Body)
	}
	return resp.Status/100 == 2 && !strings.Contains(resp.Body, "<Error>"), err
}

type policyCase struct {
	bucket policyBucket
	caller string
	probe  policyProbe
}

func (c *cluster) probePolicies(buckets []policyBucket, callers map[string]testnodes.S3) map[policyCase]bool {
	var (
		mu      sync.Mutex
		wg      sync.WaitGroup
		allowed = map[policyCase]bool{}
	)
	for name, caller := range callers {
		wg.Go(func() {
			for _, b := range buckets {
				for _, p := range policyProbes {
					ok, err := c.succeeds(b, caller, p)
					if err != nil {
						c.T.Errorf("%s, %+v: %v", name, p, err)
						return
					}
					mu.Lock()
					allowed[policyCase{b, name, p}] = ok
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	return allowed
}

// The release stores random policies and answers requests under them. Today's build then
// answers the same requests from the same directory.
func TestStoredPoliciesNeverAllowMore(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	old := programsOf(t, releases(t)[5]) // 5c8c48c, the last release with the old policy format
	rnd := testrand.New(t)
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: 1})
	c.ctl(old.partctl, 1, "user", "create", "guest", "--id", "usr-guest")
	out, _ := c.ctl(old.partctl, 1, "key", "create", "usr-guest", "-o", "json")
	var key admin.NewKey
	c.Must(json.Unmarshal(out, &key))
	callers := map[string]testnodes.S3{
		"anonymous": c.S3(1).As("", ""),
		"guest":     c.S3(1).As(key.ID, key.Secret),
		"owner":     c.S3(1),
	}
	buckets := make([]policyBucket, 64)
	for i := range buckets {
		buckets[i] = c.fillPolicyBucket(rnd, fmt.Sprint("policy-", i))
	}
	probeAfterRestart := func(p programs) map[policyCase]bool { // so that no cached setting is in the way
		c.Must(c.Stop(1))
		c.Use(1, p.partd)
		c.Must(c.Start(1))
		c.AwaitReady()
		c.rises(p.knows)
		return c.probePolicies(buckets, callers)
	}
	before, after := probeAfterRestart(old), probeAfterRestart(today)

	granted, withheld, failures := 0, 0, 0
	for k, was := range before {
		if was && k.caller != "owner" {
			granted++
		} else if !was && k.caller == "owner" {
			withheld++
		}
		// A Deny now sees the user ID "anonymous", and a restricted policy grants anonymous callers less.
		corrected := k.caller == "anonymous" && (strings.Contains(k.bucket.policy, "aws:userid") || strings.HasPrefix(k.bucket.policy, "(restricted)"))
		if is := after[k]; is && !was || was && !is && k.probe.plain && !corrected {
			t.Errorf("%s, %+v: allowed was %v and is %v under %s", k.caller, k.probe, was, is, k.bucket.policy)
			if failures++; failures == 5 {
				t.FailNow()
			}
		}
	}
	t.Logf("of %d requests, the release granted %d to others and denied %d to the owner", len(before), granted, withheld)
	if granted < 100 || withheld < 10 {
		t.Error("the policies decide too few requests")
	}
}
