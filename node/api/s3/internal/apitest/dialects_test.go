package apitest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/object"
)

// exchange is a request and what its answer has to have.
type exchange struct {
	request
	want int
	says string // somewhere in its header or body
}

// operation is one thing that clients can ask for, in the form of each dialect. One that a
// dialect does not have has no status there.
type operation struct {
	names        string // in QingStor and in S3
	after        string // the operations that it needs, each by one of its names
	qingstor, s3 exchange
	late         bool // the answer depends on rights, which nodes hear of later
}

// dialogue is a bucket of its own in which operations follow one another, each in the
// other dialect than those that it needs.
type dialogue struct {
	*server
	bucket, upload string
	done           map[string]bool
}

var uploadID = regexp.MustCompile(`(?:"upload_id":"|<UploadId>)(\w+)`)

// send sends an operation after those that it needs.
func (d *dialogue) send(op operation, byS3 bool) {
	d.T.Helper()
	for name := range strings.FieldsSeq(op.after) {
		if !d.done[name] {
			d.done[name] = true
			d.send(operationNamed(d.T, name), !byS3)
		}
	}
	e, ask := op.qingstor, d.askQingStor
	if byS3 && op.s3.want != 0 || e.want == 0 {
		e, ask = op.s3, d.do
	}
	fill := strings.NewReplacer("mybucket", d.bucket, "UPLOAD", d.upload).Replace
	r := e.request
	r.target, r.body, r.header = fill(r.target), fill(r.body), slices.Clone(r.header)
	for i := range r.header {
		r.header[i] = fill(r.header[i])
	}
	var text string
	right := func() bool {
		a := ask(r)
		text = fmt.Sprint(a.status, " ", a.header, a.body)
		return a.status == e.want && strings.Contains(text, fill(e.says))
	}
	if op.late {
		testwait.Until(d.T, fmt.Sprintf("%s %s = %d %s", r.method, r.target, e.want, e.says), right)
	} else if !right() {
		d.T.Fatalf("%s %s = %s, want %d %s", r.method, r.target, text, e.want, e.says)
	}
	if id := uploadID.FindStringSubmatch(text); id != nil {
		d.upload = id[1]
	}
}

func operationNamed(t testing.TB, name string) operation {
	t.Helper()
	i := slices.IndexFunc(operations, func(op operation) bool { return slices.Contains(strings.Fields(op.names), name) })
	if i < 0 {
		t.Fatalf("no operation is called %s", name)
	}
	return operations[i]
}

// inBothDialects sends an operation in each form that it has.
func inBothDialects(s server, op operation, bucket string) {
	s.T.Helper()
	if op.qingstor.want != 0 {
		(&dialogue{&s, bucket + "-qingstor", "", map[string]bool{}}).send(op, false)
	}
	if op.s3.want != 0 {
		(&dialogue{&s, bucket + "-s3", "", map[string]bool{}}).send(op, true)
	}
}

// Changes through one API are visible through the other, on other nodes.
func TestEveryOperationInBothDialects(t *testing.T) {
	testtier.Gate(t)
	s := newServer(t)
	for i, op := range operations {
		t.Run(op.names, func(t *testing.T) {
			t.Parallel()
			inBothDialects(server{t, s.endpoint, s.qingstor}, op, fmt.Sprint("operation-", i))
		})
	}
}

// Both APIs report each error.
func TestEveryErrorInBothDialects(t *testing.T) {
	s := newServer(t)
	known := object.Vocabulary{Errors: slices.Clone(unprovoked)}
	for i, tc := range refusals {
		known.Errors = append(known.Errors, tc.err)
		t.Run(tc.err.Error(), func(t *testing.T) {
			t.Parallel()
			inBothDialects(server{t, s.endpoint, s.qingstor}, tc.operation, fmt.Sprint("error-", i))
		})
	}
	for _, what := range known.Missing() {
		t.Errorf("neither refusals nor unprovoked has %s", what)
	}
}

// Every operation of each API is tested together with the other API, and its effects are checked.
func TestOperationsAreWhole(t *testing.T) {
	built := qingStorOperations(t)
	for _, r := range s3Routes(t) {
		if r.Built {
			built = append(built, r.Op)
		}
	}
	tried, needed := strings.Fields(alone), ""
	for _, op := range operations {
		tried = append(tried, strings.Fields(op.names)...)
		needed += " " + op.after
	}
	for _, name := range built {
		if !slices.Contains(tried, name) {
			t.Errorf("%s is neither in operations nor in alone", name)
		}
	}
	for _, name := range tried {
		if !slices.Contains(built, name) {
			t.Errorf("there is no operation %s", name)
		}
	}
	for _, op := range operations {
		looks := slices.Contains([]string{"", "HEAD", "OPTIONS"}, cmp.Or(op.qingstor.method, op.s3.method))
		if !looks && !slices.ContainsFunc(strings.Fields(op.names), func(name string) bool { return slices.Contains(strings.Fields(needed), name) }) {
			t.Errorf("nobody looks at what %s did", op.names)
		}
	}
}

// The QingStor API serves, but does not list, what it could not have created.
func TestNamesAndClassesOfS3(t *testing.T) {
	s := newServer(t)
	for _, bucket := range []string{"abc", "with.dots", "mybucket"} {
		s.must(request{method: "PUT", target: "/" + bucket}, 200)
		s.must(request{method: "PUT", target: "/" + bucket + "/key", header: []string{"X-Amz-Storage-Class: ONEZONE_IA"}}, 200)
		a := s.askQingStor(request{method: "HEAD", target: "/" + bucket + "/key"})
		if class := a.header.Get("X-Qs-Storage-Class"); a.status != 200 || class != "STANDARD" {
			t.Errorf("%s: %d, class %q", bucket, a.status, class)
		}
	}
	if list := s.askQingStor(request{target: "/"}).body; !strings.Contains(list, `"count":1,`) || !strings.Contains(list, `"mybucket"`) {
		t.Errorf("QingStor lists %s", list)
	}
}

// S3 completes what only QingStor could have begun: with a part 0, and one below 5 MiB.
func TestPartsOfQingStor(t *testing.T) {
	s := newServer(t)
	ctx, qs := t.Context(), s.qingstor
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	id, err := qs.Initiate(ctx, "mybucket", "key")
	s.Must(err)
	large := strings.Repeat("x", 4<<20)
	first, err := qs.PutPart(ctx, "mybucket", "key", id, 0, strings.NewReader(large), int64(len(large)))
	s.Must(err)
	target := "/mybucket/key?uploadId=" + id
	last := s.must(request{method: "PUT", target: target + "&partNumber=1", body: "tail"}, 200).header.Get("ETag")
	if list := s.must(request{target: target}, 200).body; strings.Count(list, "<Part>") != 2 {
		t.Error(list)
	}
	s.must(request{method: "POST", target: target, body: "<CompleteMultipartUpload><Part><PartNumber>0</PartNumber><ETag>" + first +
		"</ETag></Part><Part><PartNumber>1</PartNumber><ETag>" + last + "</ETag></Part></CompleteMultipartUpload>"}, 200)
	if got := s.askQingStor(request{target: "/mybucket/key"}).body; got != large+"tail" {
		t.Errorf("QingStor reads %d bytes", len(got))
	}
}
