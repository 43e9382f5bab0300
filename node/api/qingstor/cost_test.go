package qingstor

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Limits on the cost of a request: the bytes allocated, and how often any statement in this package, the object service
// or the connection runs per request byte. Work that is quadratic in the client's input far exceeds them.
const (
	allocatedBesides = 6 << 20 // most of it the largest settings a bucket may have
	stepsForByte     = 2
)

// many is n texts of at most most bytes in all, with a comma between two.
func many(n, most int, text func(i int) string) string {
	var b strings.Builder
	for i := range n {
		next := text(i)
		if b.Len()+1+len(next) > most {
			break
		}
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(next)
	}
	return b.String()
}

// spiteful is patterns, in JSON, that nearly match a text of many a.
func spiteful(prefix string, most int) string {
	return many(maxCORSTexts, most, func(i int) string { return fmt.Sprintf(`"%s*aa%db*"`, prefix, i%1000) })
}

// largeSettings returns settings documents of the given size, including those that are evaluated for every
// request.
func largeSettings(size int) map[string]string {
	const actions = `"get_object","create_object","delete_object","head_object","list_objects","head_bucket","get_bucket_stats","initiate_multipart_upload","upload_object_part","list_object_parts","complete_multipart_upload","abort_multipart_upload"`
	return map[string]string{
		"policy": `{"statement":[` + many(100, size, func(i int) string {
			return statementOf(fmt.Sprintf("id:%q", strconv.Itoa(i)), `user:"*"`, `effect:"deny"`, "action:["+actions+"]", "resource:["+spiteful("mybucket/", 800)+"]",
				`condition:{"string_not_like":{"Referer":[`+spiteful("", 600)+`]}}`)
		}) + `]}`,
		"cors": `{"cors_rules":[` + many(50, size, func(int) string {
			return `{"allowed_origin":"*aaab*","allowed_methods":["*"]},{"allowed_origin":"*","allowed_methods":["*"],"allowed_headers":[` + spiteful("", 1400) + `]}`
		}) + `]}`,
		"acl": `{"acl":[` + many(100, size, func(i int) string {
			return fmt.Sprintf(`{"grantee":{"type":"user","id":"usr-%d%s"},"permission":"FULL_CONTROL"}`, i, strings.Repeat("a", 200))
		}) + `]}`,
		"lifecycle": `{"rule":[` + many(100, size, func(i int) string {
			return fmt.Sprintf(`{"id":"%d","status":"enabled","filter":{"prefix":"%d%s"},"expiration":{"days":40}}`, i, i, strings.Repeat("a", 1000))
		}) + `]}`,
		"notification": `{"notifications":[` + many(100, size, func(i int) string {
			return fmt.Sprintf(`{"id":"%d","event_types":["create_object"],"cloudfunc":"notifier","notify_url":"http://hook.test/"}`, i)
		}) + `]}`,
		"replication": `{"rules":[` + many(1000, size, func(i int) string {
			return fmt.Sprintf(`{"id":"%d","status":"disabled","filters":{"prefix":"%d/"},"destination":{"bucket":"copy-bucket"}}`, i, i)
		}) + `]}`,
	}
}

// largestBodies are what operations take besides, near its bounds.
func largestBodies() map[string][]string {
	const kilo = 1000
	field := func(disposition string) string {
		return "--XX\r\nContent-Disposition: form-data; " + disposition + "\r\n\r\nvalue\r\n"
	}
	var fields []string
	for i := range front.MaxFormFields - 1 {
		fields = append(fields, fmt.Sprint("x-qs-meta-", i), strings.Repeat("a", 400))
	}
	return map[string][]string{
		"delete_multiple_objects": {`{"objects":[` + many(maxDeletes, 2<<20, func(i int) string {
			return fmt.Sprintf(`{"key":"%d%s"}`, i, strings.Repeat("a", maxKeyBytes-4))
		}) + `]}`},
		"complete_multipart_upload": {`{"object_parts":[` + many(10001, 1<<20, func(i int) string { return fmt.Sprintf(`{"part_number":%d}`, i) }) + `]}`},
		"post_object": {
			formRequest("key", strings.Repeat("${filename}", 90)).body,
			formWithFile(`filename="`+strings.Repeat("a", 30*kilo)+`"`, "", "payload", "key", strings.Repeat("${filename}", 2*kilo)).body,
			formRequest(append(fields, "key", "aaa")...).body,
			field(`x="`+strings.Repeat(`";`, 25*kilo)) + formRequest("key", "aaa").body,
			field(`name="`+strings.Repeat(`" `, 25*kilo)) + formRequest("key", "aaa").body,
			formRequest("access_key_id", testKey, "signature", base64.StdEncoding.EncodeToString(make([]byte, 32)), "policy", strings.Repeat("a", 50*kilo)).body,
		},
	}
}

// oddities make a request large, each in its own way, as far as a node takes it:
// it refuses heads of more than 64 KiB.
var oddities = map[string]func(r *request){
	"plain": func(*request) {},
	"long key": func(r *request) {
		r.target = strings.Replace(r.target, "/object", "/"+strings.Repeat("a", maxKeyBytes), 1)
	},
	"key beyond all bounds": func(r *request) {
		r.target = strings.Replace(r.target, "/object", "/"+strings.Repeat("%61", 15_000), 1)
	},
	"long texts to match": func(r *request) {
		a := strings.Repeat("a", 10_000)
		r.header = append(r.header, "Origin: http://"+a, "Referer: http://"+a+"/"+a, "If-None-Match: "+strings.Repeat(`"a",`, 5000),
			"X-Forwarded-For: "+strings.Repeat("10.0.0.1,", 500))
	},
	"many headers to allow": func(r *request) {
		r.header = append(r.header, "Origin: http://a", "Access-Control-Request-Method: GET", "Access-Control-Request-Headers: "+strings.Repeat("aaaaaaaaa,", 5000))
	},
	"many headers": func(r *request) {
		for i := range 3000 {
			r.header = append(r.header, fmt.Sprintf("X-QS-Meta-%d: a", i))
		}
	},
	"many parameters": func(r *request) {
		for i := range maxParams - 8 {
			r.target = addParam(r.target, fmt.Sprintf("%d%s=%%61", i, strings.Repeat("%20", 250)))
		}
	},
	"long parameters": func(r *request) {
		for _, name := range []string{"prefix", "delimiter", "marker", "response-expires", "type"} {
			r.target = addParam(r.target, name+"="+strings.Repeat("a", 10_000))
		}
	},
	"long list": func(r *request) { odd(r, `{"a":[`+strings.Repeat("1,", 60_000)+"1]}") },
	"deep list": func(r *request) { odd(r, strings.Repeat("[", 120_000)) },
	"long text": func(r *request) { odd(r, `{"a":"`+strings.Repeat(`\u0061`, 20_000)+`"}`) },
	"many members": func(r *request) {
		odd(r, `{`+many(20_000, 120_000, func(i int) string { return fmt.Sprintf(`"%d":1`, i) })+"}")
	},
}

// odd gives a request that has a document another one.
func odd(r *request, body string) {
	if strings.HasPrefix(r.body, "{") {
		r.setBody(body)
	}
}

func (r *request) setBody(body string) {
	r.body = body
	if strings.Contains(r.target, "?delete") {
		r.header = deleteMany(body).header
	}
}

// Every operation answers or refuses its largest and oddest requests, signed and
// not, and they cost little. See TestStepsOfLargestRequests too.
func TestLargestRequests(t *testing.T) {
	testtier.Gate(t)
	testrace.Skip(t, "shares no memory")
	largest, large, bodies, sent := largeSettings(120_000), largeSettings(30_000), largestBodies(), 0
	for _, r := range routes {
		s, good, _ := sample(t, r)
		variants := map[string]request{}
		for name, change := range oddities {
			if v := good.with(change); name == "plain" || v.text() != good.text() {
				variants[name] = v
			}
		}
		if r.method == "PUT" && largest[r.params] != "" {
			variants["largest"] = good.with(func(v *request) { v.body = largest[r.params] })
			s.must(t, variants["largest"], 200)
		}
		for i, body := range bodies[r.op] {
			variants[fmt.Sprint("body ", i)] = good.with(func(v *request) { v.setBody(body) })
		}
		for name, document := range large {
			s.must(t, request{method: "PUT", target: "/mybucket?" + name, body: document}, 200)
		}
		for name, v := range variants {
			for _, v.unsigned = range []bool{false, true} {
				sent += s.costs(t, r.op+", "+name, v)
			}
		}
	}
	t.Logf("sent %d bytes", sent)
}

// costs sends a request past the network and returns its size.
func (s *server) costs(t *testing.T, what string, v request) int {
	t.Helper()
	text := v.text()
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	r.RemoteAddr = "127.0.0.1:1"
	answer := httptest.NewRecorder()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	s.handler.ServeHTTP(answer, r)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 8*uint64(len(text))+allocatedBesides {
		t.Errorf("%s: %d bytes allocated for a request of %d", what, got, len(text))
	}
	if answer.Code >= 500 && answer.Code != http.StatusNotImplemented {
		t.Errorf("%s: %d %s", what, answer.Code, answer.Body)
	}
	return len(text)
}

// The compiler counts how often each statement runs during TestLargestRequests.
func TestStepsOfLargestRequests(t *testing.T) {
	testtier.Slow(t)
	profile := filepath.Join(t.TempDir(), "steps")
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-v", "-run=^TestLargestRequests$", "-covermode=count",
		"-coverpkg=.,github.com/partstore/partstore/node/object,github.com/partstore/partstore/internal/front", "-coverprofile="+profile, ".").CombinedOutput()
	sent := regexp.MustCompile(`sent (\d+) bytes`).FindSubmatch(out)
	if err != nil || sent == nil {
		t.Fatalf("%v\n%s", err, out)
	}
	counts, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	bytes, _ := strconv.Atoi(string(sent[1]))
	most, at := 0, ""
	for line := range strings.Lines(string(counts)) {
		words := strings.Fields(line)
		if n, _ := strconv.Atoi(words[len(words)-1]); n > most {
			most, at = n, words[0]
		}
	}
	t.Logf("%d bytes sent, at most %d steps at %s", bytes, most, at)
	if most == 0 || most > stepsForByte*bytes {
		t.Errorf("%s ran %d times for %d bytes", at, most, bytes)
	}
}
