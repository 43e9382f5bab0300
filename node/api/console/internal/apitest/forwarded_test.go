package apitest

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestTheConsolePassesOnThatARequestWasForwarded(t *testing.T) {
	f := start(t, 1)
	root, visitor := f.root(), f.newUser("visitor")
	f.put(root, "files", "", "")
	f.put(root, "files", "a", "data")
	f.want(204, f.signed(root, call{method: "PUT", bucket: "files", query: "policy", body: `{"Statement":{"Effect":"Allow","Principal":"*",
		"Action":"s3:GetObject","Resource":"arn:aws:s3:::files/*","Condition":{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}}}`}))
	ticket := f.ticket(visitor, "files", "a")
	f.want(200, f.get(ticket))
	for _, name := range []string{"X-Forwarded-For", "X-Real-IP", "Forwarded"} {
		f.want(403, f.get(ticket, name, "192.0.2.1"))
		f.want(403, f.viaConsole(visitor, call{method: "HEAD", bucket: "files", key: "a", headers: []string{name, "192.0.2.1"}}))
	}
}

func TestAnImplicitRootKeyDoesNotWorkThroughAProxy(t *testing.T) {
	f := start(t, 1, func(cfg *node.Config) {
		cfg.ImplicitRootKey, cfg.MinIOAdminAPI, cfg.TrustedProxies = true, true, []string{"127.0.0.1"}
	})
	root, proxy := f.root(), []string{"X-Forwarded-For", "127.0.0.1"}
	f.put(root, "files", "", "")
	f.put(root, "files", "a", "data")
	ticket, link := f.ticket(root, "files", "a"), f.link(root, "files", "a")
	f.want(200, f.get(link))
	form := url.Values{"Action": {"AssumeRole"}, "Version": {"2011-06-15"}}.Encode()
	assume := f.request("POST", f.s3+"/", form, "Content-Type", "application/x-www-form-urlencoded", proxy[0], proxy[1])
	root.SignSTS(assume, []byte(form), time.Now())
	qingStor, err := f.Client(1).Do(t.Context(), qsclient.Request{Method: "GET", Bucket: "files", Header: http.Header{proxy[0]: proxy[1:]}})
	f.Must(err)
	defer qingStor.Body.Close()
	refusal, err := io.ReadAll(qingStor.Body)
	f.Must(err)
	for door, r := range map[string]response{
		"S3":          f.signed(root, call{method: "GET", bucket: "files", headers: proxy}),
		"MinIO admin": f.signed(root, call{method: "GET", bucket: "minio", key: "admin/v3/list-users", headers: proxy}),
		"QingStor":    {status: qingStor.StatusCode, body: string(refusal)},
		"STS":         f.send(assume),
		"session":     f.get(link, proxy...),
		"sign-in":     f.trySignIn(root.AccessKeyID, root.Secret, proxy...),
		"console":     f.api(root, "GET", "session", "", proxy...),
		"ticket":      f.get(ticket, proxy...),
	} {
		if r.status != 403 || !strings.Contains(r.body, "MINIO_ROOT_USER and MINIO_ROOT_PASSWORD") {
			t.Errorf("%s: %d %s", door, r.status, r.body)
		}
	}
	stored := f.newKey(admin.KeyRequest{User: "usr-root"})
	f.want(200, f.signed(stored, call{method: "GET", bucket: "files", headers: proxy}))
}
