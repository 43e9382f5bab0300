package manual

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

var podVariable = regexp.MustCompile(`\{name: (AWS_\w+), value: (\S+)\}`)

func TestKubernetesWorkloadIdentity(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := cluster(t, 1, 0)[0]
	api := m.startAPIServer()
	m.set("ISSUER", clusterIssuer)
	m.follow("guides/kubernetes-workload-identity.md#create-a-role")

	// The shell becomes the pod: it gets the variables of the manifest, and a projected token.
	const pod = "guides/kubernetes-workload-identity.md#configure-the-pod"
	m.run("unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_DEFAULT_REGION")
	for _, v := range podVariable.FindAllStringSubmatch(manual.Read(t, pod).Blocks[0].Text, -1) {
		m.run("export " + v[1] + "=" + strings.ReplaceAll(v[2], "https://s3.example.com", "http://127.0.0.1:9000"))
	}
	project := func(token string) { m.write("/var/run/secrets/partstore/token", token) }
	refused := func(command, code string) {
		t.Helper()
		if out, err := m.try(command); err == nil || !strings.Contains(out, code) {
			t.Errorf("%s: %v, want %s:\n%s", command, err, code, out)
		}
	}
	check := manual.Read(t, pod).Commands()[0].Script
	project(api.token("web", "loki", "partstore"))
	refused(check, "AccessDenied")
	m.until("grep 'web identity token cannot assume a role' /run/journal | grep system:serviceaccount:web:loki")

	project(api.token("logs", "loki", "partstore"))
	m.follow(pod)

	// Debian 12's CLI would send the token to AWS, so the test exchanges it. tests/clients covers the automatic exchange.
	const credentials = "'Credentials.[AccessKeyId, SecretAccessKey, SessionToken]' --output text"
	session := m.run(strings.Replace(check, "AssumedRoleUser.Arn", credentials, 1))
	m.run("unset AWS_WEB_IDENTITY_TOKEN_FILE; read AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN <<'END'\n" + session + "END")
	const s3 = `aws --endpoint-url "$AWS_ENDPOINT_URL_S3" s3 `
	m.run(s3 + "mb s3://app-logs")
	refused(s3+"mb s3://another", "AccessDenied")

	m.follow("guides/kubernetes-workload-identity.md#revoke-access")
	refused(s3+"ls s3://app-logs", "InvalidToken")

	m.follow("guides/kubernetes-workload-identity.md#use-another-oidc-provider")
	if role := m.run("partctl role show analysts"); !strings.Contains(role, `groups="analysts"`) {
		t.Errorf("the role does not show its rule:\n%s", role)
	}
}

const (
	apiServerHost = "kubernetes.default.svc"
	clusterIssuer = "https://kubernetes.default.svc.cluster.local"
)

// apiServer stands in for Kubernetes. It has a private CA, and serves its signing keys only to a
// service account.
type apiServer struct {
	t   *testing.T
	key *ecdsa.PrivateKey // signs tokens and TLS handshakes
}

// startAPIServer serves on the machine's loopback address, and creates the files that Kubernetes
// mounts in a pod.
func (m *machine) startAPIServer() apiServer {
	t := m.t
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	point, err := key.PublicKey.Bytes()
	check(err)
	template := &x509.Certificate{DNSNames: []string{apiServerHost}, NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(err)
	listener, err := m.listen("127.0.0.1:443")
	check(err)

	api := apiServer{t, key}
	own := api.token("default", "default", clusterIssuer)
	mux := http.NewServeMux()
	mux.HandleFunc("GET /openid/v1/jwks", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+own {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"keys":[{"use":"sig","kty":"EC","kid":"1","crv":"P-256","alg":"ES256","x":%q,"y":%q}]}`, base64URL(point[1:33]), base64URL(point[33:]))
	})
	server := &httptest.Server{
		Listener: listener, Config: &http.Server{Handler: mux},
		TLS: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}},
	}
	server.StartTLS()
	t.Cleanup(server.Close)

	m.run("echo 127.0.0.1 " + apiServerHost + " >>/etc/hosts")
	m.write("/var/run/secrets/kubernetes.io/serviceaccount/ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
	m.write("/var/run/secrets/kubernetes.io/serviceaccount/token", own)
	return api
}

// token returns a service account token.
func (s apiServer) token(namespace, account, audience string) string {
	now := time.Now().Unix()
	payload, err := json.Marshal(map[string]any{
		"iss": clusterIssuer, "sub": "system:serviceaccount:" + namespace + ":" + account, "aud": []string{audience},
		"iat": now, "nbf": now, "exp": now + 3600,
		"kubernetes.io": map[string]any{"namespace": namespace, "serviceaccount": map[string]string{"name": account}},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	signed := base64URL([]byte(`{"alg":"ES256","kid":"1"}`)) + "." + base64URL(payload)
	digest := sha256.Sum256([]byte(signed))
	sigR, sigS, err := ecdsa.Sign(rand.Reader, s.key, digest[:])
	if err != nil {
		s.t.Fatal(err)
	}
	return signed + "." + base64URL(append(sigR.FillBytes(make([]byte, 32)), sigS.FillBytes(make([]byte, 32))...))
}

func base64URL(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// write creates a file that all accounts can read. The text must not contain a single quote.
func (m *machine) write(path, text string) {
	m.t.Helper()
	m.run(fmt.Sprintf("printf %%s '%s' | install -D -m 644 /dev/stdin %s", text, path))
}

// listen opens a socket in the machine's network namespace.
func (m *machine) listen(address string) (listener net.Listener, err error) {
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", m.init))
	if err != nil {
		return nil, err
	}
	defer namespace.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		if err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err == nil {
			listener, err = net.Listen("tcp", address)
		}
	}()
	<-done
	return listener, err
}
