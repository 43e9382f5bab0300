package main

import (
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/partstore/partstore/internal/test/testcert"
)

func testTargets(n realNode) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	n.must("user create hooked")
	n.want(0, "Added target hook. ARN: arn:minio:sqs::hook:webhook", "target add hook --type webhook --users hooked,usr-root --url",
		server.URL+"/hidden-path?key=hidden")
	n.want(1, "401 Unauthorized", "target test hook")
	n.want(0, "Updated target hook.", "target update hook --on-full block --secret-file", n.file("right\n"))
	n.want(0, "delivered a test message to target hook", "target test hook")
	n.want(0, "hook webhook "+server.URL+" on-full=block credentials hooked(usr-", "target list")
	n.must("target update hook --no-secret --users", "")
	n.want(1, `"code":"target_failed"`, "target test hook -o json")
	n.want(0, `"users": []`, "target list -o json")

	secret, ca := n.file("hidden"), n.file(string(testcert.New(n.t, testcert.Life).Cert))
	n.want(0, "Only the root user's buckets", "target add bus --type nats --url n1.invalid,n2.invalid --subject a.b --jetstream")
	n.must("target add log --type kafka --url tls://k1.invalid --topic t --sasl scram-sha-256 --username u --secret-file", secret, "--target-ca-file", ca)
	n.want(0, "arn:aws:s3:::site", "target add site --type s3 --url http://"+n.cluster.Addrs(1).S3+" --bucket photos --bandwidth 2MiB/s --access-key-id test-key --secret-file", secret)
	n.want(0, "bus nats nats://n1.invalid:4222,n2.invalid:4222 subject=a.b jetstream on-full=drop - -", "target list")
	n.want(0, "log kafka tls://k1.invalid:9092 topic=t sasl=scram-sha-256 on-full=drop own-ca credentials", "target list")
	n.want(0, "bucket=photos bandwidth=2.0MiB/s credentials", "target list")
	if shown := n.must("target list -o json") + n.must("events"); strings.Contains(shown, "hidden") || !strings.Contains(shown, "update target") {
		n.t.Errorf("listing and events:\n%s", shown)
	}
	n.want(1, "SignatureDoesNotMatch", "target test site")
	n.must("target update site --secret-file", n.file(rootKey.Secret))
	n.want(0, "listed the bucket of target site", "target test site")
	_, port, _ := strings.Cut(n.cluster.Addrs(1).S3, ":")
	n.want(1, "not an IP address", "target update site --virtual-host")
	n.must("target update site --virtual-host --url http://localhost:" + port)
	n.want(0, "listed the bucket of target site", "target test site")
	n.must("target update site --session-token-file", n.file("hidden-token\n"))
	n.want(0, "bucket=photos virtual-host bandwidth=2.0MiB/s credentials session-token", "target list")
	if shown := n.must("target list -o json") + n.must("events"); strings.Contains(shown, "hidden") {
		n.t.Errorf("listing and events:\n%s", shown)
	}
	n.want(1, "the target test failed", "target test site")
	n.want(1, "give a new token too", "target update site --access-key-id other")
	n.want(2, "either --no-session-token", "target update site --no-session-token --session-token-file", secret)
	n.must("target update site --no-session-token --virtual-host=false")
	n.want(0, "bucket=photos bandwidth=2.0MiB/s credentials -", "target list")
	n.want(0, "listed the bucket of target site", "target test site")
	n.must("target update log --no-ca --no-secret")
	n.must("target update bus --jetstream=false")
	n.want(0, "topic=t on-full=drop - -", "target list")
	n.want(0, "subject=a.b on-full=drop - -", "target list")

	const add = "target add new --type webhook --url https://app.invalid"
	n.want(1, "amqp targets are not supported", "target add new --type amqp --url amqp://host.invalid")
	n.want(1, "redis targets are not supported", "target add new --type redis --url redis://host.invalid")
	n.want(1, "target exists", "target add hook --type webhook --url https://app.invalid")
	n.want(1, "user not found", add+" --users nobody")
	n.want(1, "user not found", add+" --users usr-nobody")
	n.want(1, "topic does not apply", add+" --topic t")
	n.want(2, "--type is required", "target add new --url https://app.invalid")
	n.want(2, "--secret-file is empty", add+" --secret-file", "")
	n.want(2, "--bandwidth", "target update site --bandwidth fast")
	n.want(2, "give a setting", "target update hook")
	n.want(2, "either --no-secret", "target update hook --no-secret --secret-file", secret)
	for _, name := range []string{"hook", "bus", "log", "site"} {
		n.want(0, "Removed target "+name, "target remove", name)
	}
	for _, line := range []string{"target remove hook", "target test hook", "target update hook --on-full drop"} {
		n.want(1, "target not found", line)
	}
	n.want(0, `"targets": []`, "target list -o json")
	n.must("user delete hooked --yes")
}
