package apitest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// identity is a user with an access key.
type identity struct{ id, key, secret string }

var root = identity{"usr-root", testKey, testSecret}

// permissionLab is a single node with a second user. On one node a policy applies as soon as
// it is stored, so tests do not wait.
type permissionLab struct {
	*server
	admin *admin.Client
	user  identity
	last  node.Addrs // of the last node

	// names replace mybucket, emptybucket, UPLOAD and SOURCE in requests.
	bucket, empty, upload, source string
	resets                        int
}

func newPermissionLab(t *testing.T) *permissionLab {
	t.Helper()
	return newPermissionLabOf(t, 1, func(*node.Config) {})
}

// newPermissionLabOf sends its requests to the first of several nodes.
func newPermissionLabOf(t *testing.T, nodes int, configure func(*node.Config)) *permissionLab {
	t.Helper()
	ctx := t.Context()
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" { // mirrors find nothing
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(source.Close)
	c := testcluster.Start(t, nodes, layout.Scheme{}, func(cfg *node.Config) {
		cfg.CustomDomains = []string{"sites.test"}
		cfg.FetchHosts, cfg.FetchPublic = []string{source.Listener.Addr().String()}, netip.Addr.IsLoopback
		cfg.BucketLogInterval = time.Hour // a log would change the state
	}, configure)
	l := &permissionLab{
		server: &server{t, c.S3(1).URL, c.Client(1)}, admin: c.Admin(1), last: c.Node(nodes).Addrs(), source: source.Listener.Addr().String(),
	}
	l.must(request{method: "PUT", target: "/first"}, 200)
	l.Must(addUnusedWebhook(ctx, l.admin))
	user, err := l.admin.AddUser(ctx, admin.UserRequest{Name: "app"})
	l.Must(err)
	key, err := l.admin.AddKey(ctx, admin.KeyRequest{User: user.ID})
	l.Must(err)
	l.user = identity{user.ID, key.ID, key.Secret}
	_, err = l.admin.UpdateTarget(ctx, admin.TargetRequest{Name: "unused", Users: &[]string{user.ID}})
	l.Must(err)
	_, err = l.admin.AddTarget(ctx, admin.TargetRequest{
		Name: "copies", Type: "s3", URL: &l.endpoint, Bucket: new("first"), AccessKeyID: &key.ID, Secret: &key.Secret, Users: &[]string{user.ID},
	})
	l.Must(err)
	return l
}

// run runs a subtest that reports the lab's failures.
func (l *permissionLab) run(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(sub *testing.T) {
		l.T = sub
		defer func() { l.T = t }()
		f(sub)
	})
}

func (l *permissionLab) fill(text string) string {
	stamp := func(bucket string) string {
		return base64.RawURLEncoding.EncodeToString([]byte("http://127.0.0.1/" + bucket + "/stamp"))
	}
	return strings.NewReplacer("mybucket", l.bucket, "emptybucket", l.empty, "UPLOAD", l.upload, "http://SOURCE/", "http://"+l.source+"/", stamp("mybucket"), stamp(l.bucket)).Replace(text)
}

func (l *permissionLab) fillRequest(r request) request {
	r.target, r.body, r.header = l.fill(r.target), l.fill(r.body), slices.Clone(r.header)
	for i := range r.header {
		r.header[i] = l.fill(r.header[i])
	}
	return r
}

// send sends a request as a user, to the S3 or the QingStor API.
func (l *permissionLab) send(who identity, byQingStor bool, r request) answer {
	l.T.Helper()
	r = l.fillRequest(r)
	if byQingStor {
		as := *l.qingstor
		as.AccessKeyID, as.SecretAccessKey = who.key, who.secret
		return (&server{T: l.T, qingstor: &as}).askQingStor(r)
	}
	r.signer = &signature.Signer{AccessKeyID: who.key, Secret: who.secret, Region: "r"}
	if strings.HasPrefix(r.body, "--XX") {
		r = l.signForm(r)
	}
	return l.do(r)
}

// formOf is an unsigned form with pairs of field names and values.
func formOf(pairs ...string) request {
	fields := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		fields[pair[0]] = pair[1]
	}
	return form(fields)
}

// signForm adds a policy that allows the fields of a form, signed by the request's signer.
func (l *permissionLab) signForm(r request) request {
	l.T.Helper()
	parsed, err := multipart.NewReader(strings.NewReader(r.body), "XX").ReadForm(1 << 20)
	l.Must(err)
	now, fields := time.Now(), map[string]string{}
	for name, values := range parsed.Value {
		fields[name] = values[0]
	}
	conditions := []any{map[string]string{"bucket": l.bucket}}
	for _, name := range append(slices.Collect(maps.Keys(fields)), "x-amz-algorithm", "x-amz-credential", "x-amz-date") {
		conditions = append(conditions, []string{"starts-with", "$" + name, ""})
	}
	policy, err := json.Marshal(map[string]any{"expiration": now.Add(time.Hour).UTC().Format(time.RFC3339), "conditions": conditions})
	l.Must(err)
	maps.Copy(fields, r.signer.SignPolicy(base64.StdEncoding.EncodeToString(policy), now))
	r.body = form(fields).body
	return r
}

// prepare sends a request as the owner, and expects success.
func (l *permissionLab) prepare(byQingStor bool, r request) answer {
	l.T.Helper()
	a := l.send(root, byQingStor, r)
	if a.status >= 300 {
		l.T.Fatalf("%s %s = %d %s", r.method, r.target, a.status, a.body)
	}
	return a
}

// newBucket continues in a new bucket with the objects "object" and "tagged".
func (l *permissionLab) newBucket() {
	l.T.Helper()
	l.resets++
	l.bucket = fmt.Sprint("bucket-", l.resets)
	l.prepare(viaS3, call("PUT", "", ""))
	l.prepare(viaS3, call("PUT", "/object", "payload"))
	l.prepare(viaS3, call("PUT", "/tagged", "payload", "X-Amz-Tagging: k=old"))
}

// beginUpload starts an upload of the key "upload" with one part.
func (l *permissionLab) beginUpload(create request) {
	l.T.Helper()
	l.upload = decode[createdUpload](l.T, l.prepare(viaS3, create)).ID
	part := call("PUT", "/upload?uploadId=UPLOAD&partNumber=1", "part")
	part.header = slices.DeleteFunc(slices.Clone(create.header), func(h string) bool { return !strings.HasPrefix(h, ownKey) })
	l.prepare(viaS3, part)
}

// idleReplication has a disabled rule, which exports nothing and so needs no permission to read.
const idleReplication = "<ReplicationConfiguration><Rule><Status>Disabled</Status><Destination><Bucket>arn:aws:s3:::copies</Bucket></Destination></Rule></ReplicationConfiguration>"

// qingStorSettings and s3Settings are the documents that reset stores.
var (
	qingStorSettings = map[string]string{
		"acl":          `{"acl":[{"grantee":{"type":"user","id":"usr-nobody"},"permission":"READ"}]}`,
		"cors":         `{"cors_rules":[{"allowed_origin":"http://a","allowed_methods":["GET"]}]}`,
		"lifecycle":    `{"rule":[{"id":"1","status":"enabled","filter":{"prefix":"old/"},"expiration":{"days":1}}]}`,
		"notification": qingStorNotification("1"),
		"logging":      `{"target_bucket":"mybucket","target_prefix":"old-logs/"}`,
		"replication":  `{"rules":[{"id":"1","status":"disabled","destination":{"bucket":"copies"}}]}`,
		"mirror":       `{"source_site":"http://SOURCE/old"}`,
		"cname":        `{"domain":"mybucket.sites.test"}`,
	}
	s3Settings = map[string]string{
		"tagging":           strings.Replace(oneTag, "new", "old", 1),
		"encryption":        encryptAll,
		"website":           siteOf(siteIndex + siteError),
		"publicAccessBlock": "<PublicAccessBlockConfiguration><IgnorePublicAcls>true</IgnorePublicAcls></PublicAccessBlockConfiguration>",
	}
)

// reset continues in a new bucket that has what the request of a row works on.
func (l *permissionLab) reset(row permissionRow) {
	l.T.Helper()
	l.newBucket()
	l.empty = l.bucket + "-empty"
	path, query, _ := strings.Cut(row.request.target, "?")
	switch path {
	case "/emptybucket":
		l.prepare(viaS3, row.request.withMethod("PUT"))
	case "/mybucket/upload":
		l.beginUpload(call("POST", "/upload?uploads", ""))
	case "/mybucket/locked":
		l.prepare(viaS3, call("PUT", "/locked", "payload"))
		l.enableLock()
		l.prepare(viaS3, call("PUT", "/locked?retention", retentionOf(governance, date)))
		l.prepare(viaS3, call("PUT", "/locked?legal-hold", holdOf("OFF")))
	case "/mybucket/picture":
		var picture bytes.Buffer
		l.Must(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 4, 4))))
		l.prepare(viaS3, call("PUT", "/picture", picture.String()))
		l.prepare(viaS3, call("PUT", "/stamp", picture.String()))
	}
	if query == "object-lock" {
		l.enableLock()
	}
	if row.publishes() {
		l.prepare(viaS3, call("PUT", "?ownershipControls", ownership("ObjectWriter")))
	}
	if row.request.method == "OPTIONS" {
		query = "cors"
	}
	if document, ok := qingStorSettings[query]; ok && row.op != "GetBucketNotificationConfiguration" { // S3 cannot show QingStor's rules
		l.prepare(viaQingStor, call("PUT", "?"+query, document))
	}
	if document, ok := s3Settings[query]; ok {
		l.prepare(viaS3, call("PUT", "?"+query, document))
	}
}

// publishes reports whether the request of a row needs a bucket with ACLs.
func (r permissionRow) publishes() bool {
	return slices.Contains(r.request.header, publicACL) || slices.Contains(r.request.header, publicGrant) || strings.Contains(r.request.body, "public-read")
}

func (r request) withMethod(method string) request {
	r.method = method
	return r
}

// state is everything that a row can change, as the owner reads it.
func (l *permissionLab) state() string {
	l.T.Helper()
	var b strings.Builder
	show := func(who identity, byQingStor bool, target string) {
		a := l.send(who, byQingStor, request{method: "GET", target: target})
		if a.status >= 300 {
			a.body = "" // it has a request ID
		}
		fmt.Fprintln(&b, target, a.status, a.body)
	}
	show(l.user, viaS3, "/")
	for _, target := range []string{"/?prefix=emptybucket", "/?prefix=created"} {
		show(root, viaS3, target)
	}
	for _, target := range []string{
		"?versions", "?uploads", "/upload?uploadId=UPLOAD", "/tagged?tagging", "/object?acl", "?ownershipControls", "?policy", "?versioning", "?cors", "?lifecycle",
		"?object-lock", "/locked?retention", "/locked?legal-hold",
	} {
		show(root, viaS3, "/mybucket"+target)
	}
	for _, name := range slices.Sorted(maps.Keys(s3Settings)) {
		show(root, viaS3, "/mybucket?"+name)
	}
	for _, name := range slices.Sorted(maps.Keys(qingStorSettings)) {
		show(root, viaQingStor, "/mybucket?"+name)
	}
	return b.String()
}

// rule is a policy statement for an action in the notation of permissionRow; "*" is every action
// on the bucket and its objects. The condition has no outer braces, and may be empty.
func rule(effect, user, action, condition string) string {
	name, key, ofObject := strings.Cut(action, ":")
	resource := `"arn:aws:s3:::BUCKET"`
	switch {
	case ofObject:
		resource = `"arn:aws:s3:::BUCKET/` + key + `"`
	case name == "*":
		resource += `,"arn:aws:s3:::BUCKET/*"`
	}
	if condition != "" {
		condition = `,"Condition":{` + condition + `}`
	}
	return fmt.Sprintf(`{"Effect":%q,"Principal":{"AWS":%q},"Action":"s3:%s","Resource":[%s]%s}`, effect, user, name, resource, condition)
}

func bucketPolicy(bucket string, rules ...string) string {
	return `{"Version":"2012-10-17","Statement":[` + strings.ReplaceAll(strings.Join(rules, ","), "BUCKET", bucket) + `]}`
}

// setPolicy replaces the policy of a bucket; without rules it deletes the policy.
func (l *permissionLab) setPolicy(bucket string, rules ...string) {
	l.T.Helper()
	r := request{method: "PUT", target: "/" + bucket + "?policy", body: bucketPolicy(bucket, rules...)}
	if len(rules) == 0 {
		r.method, r.body = "DELETE", ""
	}
	l.prepare(viaS3, r)
}

// denied reports whether a request, or a key of a batch delete, was refused for lack of permission.
func (a answer) denied() bool {
	return a.status == 403 && a.body == "" || strings.Contains(a.body, "<Code>AccessDenied<") || strings.Contains(a.body, `"permission_denied"`)
}
