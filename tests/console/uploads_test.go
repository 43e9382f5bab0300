package console

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node"
)

// application is a web site that signs URLs and forms for its page.
type application struct {
	s3, qingstor string // endpoints
	signer       signature.Signer
}

func (a *application) presign(method, target string, at time.Time) string {
	r := httptest.NewRequest(method, a.s3+target, nil)
	a.signer.Presign(r, time.Hour, at)
	return r.URL.String()
}

func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	method, target, now := r.FormValue("method"), r.FormValue("target"), time.Now()
	switch r.URL.Path {
	case "/sign":
		io.WriteString(w, a.presign(method, target, now))
	case "/expired":
		io.WriteString(w, a.presign(method, target, now.Add(-2*time.Hour)))
	case "/qingstor":
		const expires = "4000000000"
		mac := hmac.New(sha256.New, []byte(rootKey.secret))
		io.WriteString(mac, method+"\n\n\n"+expires+"\n"+target)
		io.WriteString(w, a.qingstor+target+"?"+url.Values{
			"access_key_id": {rootKey.id}, "expires": {expires}, "signature": {base64.StdEncoding.EncodeToString(mac.Sum(nil))},
		}.Encode())
	case "/form":
		conditions := []any{object{"bucket": target[1:]}, []string{"starts-with", "$key", "forms/"}}
		for name, value := range a.signer.SignPolicy("", now) {
			if name != "policy" && name != "x-amz-signature" {
				conditions = append(conditions, object{name: value})
			}
		}
		policy, _ := json.Marshal(object{"expiration": now.Add(time.Hour), "conditions": conditions})
		json.NewEncoder(w).Encode(object{"url": a.s3 + target, "fields": a.signer.SignPolicy(base64.StdEncoding.EncodeToString(policy), now)})
	default:
		io.WriteString(w, "<!doctype html><title>An · application</title>")
	}
}

// uploadScript is what the page does with a bucket. Each function returns what it could read.
const uploadScript = `
const signed = async (how, method, target) => (await fetch(how + "?" + new URLSearchParams({method, target}))).text();
const send = async (method, target, init) => fetch(await signed("/sign", method, target), {method, ...init});
const element = async (response, name) =>
	new DOMParser().parseFromString(await response.text(), "text/xml").querySelector(name).textContent;

async function put(bucket) {
	const stored = await send("PUT", bucket + "/a%20b", {body: new Blob(["payload"], {type: "image/png"})});
	const got = await send("GET", bucket + "/a%20b");
	return [stored.headers.get("ETag"), got.headers.get("Content-Type"), await got.text()].join(" ");
}
async function multipart(bucket) {
	const id = await element(await send("POST", bucket + "/large?uploads"), "UploadId");
	const target = bucket + "/large?uploadId=" + encodeURIComponent(id);
	let parts = "";
	for (const [i, body] of ["a".repeat(5 << 20), "bcd"].entries()) {
		const part = await send("PUT", target + "&partNumber=" + (i + 1), {body});
		parts += "<Part><PartNumber>" + (i + 1) + "</PartNumber><ETag>" + part.headers.get("ETag") + "</ETag></Part>";
	}
	const body = "<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>";
	return (await element(await send("POST", target, {body, headers: {"Content-Type": "application/xml"}}), "ETag")).slice(-3);
}
async function range(bucket) {
	const got = await send("GET", bucket + "/large", {headers: {Range: "bytes=-5"}}); // a suffix range needs a preflight
	return [got.status, got.headers.get("Content-Range"), await got.text()].join(" ");
}
async function form(bucket) {
	const {url, fields} = JSON.parse(await signed("/form", "POST", bucket));
	const body = new FormData();
	for (const [name, value] of Object.entries({...fields, key: "forms/${filename}"})) body.append(name, value);
	body.append("file", new File(["by form"], "f.txt"));
	const stored = await fetch(url, {method: "POST", body});
	return stored.status + " " + await (await send("GET", bucket + "/forms/f.txt")).text();
}
async function expired(bucket) {
	return element(await fetch(await signed("/expired", "PUT", bucket + "/late"), {method: "PUT", body: "x"}), "Message");
}
async function qingstor(bucket) {
	const url = await signed("/qingstor", "PUT", bucket + "/q");
	return fetch(url, {method: "PUT", body: new Blob(["payload"])}).then(r => r.headers.get("ETag"), e => e.name);
}
`

// uploadsFromAnotherOrigin uses a real node from a page on another port: once by a bucket's
// CORS rules, and once by cors_origins.
func uploadsFromAnotherOrigin(b *browser) {
	app := &application{signer: signature.Signer{AccessKeyID: rootKey.id, Secret: rootKey.secret, Region: "us-east-1"}}
	site := httptest.NewUnstartedServer(app)
	defer site.Close()
	origin := "http://" + site.Listener.Addr().String()

	store := startSite(b.t, 1, func(cfg *node.Config) { cfg.CORSOrigins = []string{origin} })
	app.s3, app.qingstor = "http://"+store.Addrs(1).S3, "http://"+store.Addrs(1).Client
	site.Start()
	b.open(site.URL)
	b.eval(uploadScript)

	rules := func(origin string) string {
		return "<CORSConfiguration><CORSRule><AllowedOrigin>" + origin + "</AllowedOrigin>" +
			"<AllowedMethod>GET</AllowedMethod><AllowedMethod>PUT</AllowedMethod><AllowedMethod>POST</AllowedMethod><AllowedHeader>*</AllowedHeader>" +
			"<ExposeHeader>ETag</ExposeHeader><ExposeHeader>Content-Range</ExposeHeader></CORSRule></CORSConfiguration>"
	}
	for _, step := range [][2]string{
		{"/no-rules"}, {"/own-rules"}, {"/own-rules?cors", rules(origin)}, {"/other-rules"}, {"/other-rules?cors", rules("https://other.test")},
	} {
		r, err := http.NewRequestWithContext(b.t.Context(), "PUT", app.presign("PUT", step[0], time.Now()), strings.NewReader(step[1]))
		b.must(err)
		resp, err := http.DefaultClient.Do(r)
		b.must(err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			b.t.Fatalf("PUT %s: %s", step[0], resp.Status)
		}
	}

	const etag = `"321c3cf486ed509164edec1e1981fec8"`
	expect := func(script, want string) {
		b.t.Helper()
		if got := b.eval(script); got != want {
			b.t.Errorf("%s = %s, want %s", script, got, want)
		}
	}
	for _, bucket := range []string{"/no-rules", "/own-rules"} {
		for _, step := range [][2]string{
			{"put", etag + " image/png payload"},
			{"multipart", `-2"`},
			{"range", "206 bytes 5242878-5242882/5242883 aabcd"},
			{"form", "204 by form"},
			{"expired", "Request has expired"},
		} {
			expect(fmt.Sprintf("%s(%q)", step[0], bucket), step[1])
		}
	}
	expect(`qingstor("/own-rules")`, etag)
	// The browser does enforce CORS: these are not allowed.
	expect(`qingstor("/no-rules")`, "TypeError")
	expect(`put("/other-rules").catch(e => e.name)`, "TypeError")
}
