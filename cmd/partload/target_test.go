package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// variables returns a getenv for a list such as "A=1 B=2".
func variables(list string) func(string) string {
	all := map[string]string{}
	for variable := range strings.FieldsSeq(list) {
		name, value, _ := strings.Cut(variable, "=")
		all[name] = value
	}
	return func(name string) string { return all[name] }
}

// refusing starts a server that responds to everything with 403, a header and a body.
func refusing(t *testing.T, header, body string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(header, "1")
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestTargetComesFromFlagsEnvironmentAndEndpoint(t *testing.T) {
	s3, qingstor := refusing(t, "X-Amz-Request-Id", ""), refusing(t, "X-Qs-Request-Id", "")
	xml, unknown := refusing(t, "Other", "<Error></Error>"), refusing(t, "Other", "")
	own := " PARTSTORE_ACCESS_KEY_ID=own PARTSTORE_SECRET_ACCESS_KEY=own-secret "
	aws := " AWS_ACCESS_KEY_ID=aws AWS_SECRET_ACCESS_KEY=aws-secret AWS_DEFAULT_REGION=eu-1 AWS_ENDPOINT_URL=" + s3 + " "
	target := func(endpoint, api, key, token, region string) store.Target {
		return store.Target{
			Endpoints: append([]string(nil), strings.Fields(endpoint)...), Dialect: api, Region: region, Payload: "unsigned",
			AccessKeyID: key, SecretAccessKey: key + "-secret", SessionToken: token,
		}
	}
	for _, c := range []struct {
		name, environ, args string
		want                store.Target
	}{
		{"AWS variables only", aws + "AWS_SESSION_TOKEN=t", "", target(s3, "s3", "aws", "t", "eu-1")},
		{"the more specific variables", aws + "AWS_REGION=eu-2 AWS_ENDPOINT_URL_S3=" + xml, "", target(xml, "s3", "aws", "", "eu-2")},
		{"flags first", aws + own, "--access-key-id flag --secret-access-key flag-secret --region eu-3", target(s3, "s3", "flag", "", "eu-3")},
		{"complete without AWS variables", aws + own + "AWS_SESSION_TOKEN=t", "--endpoint " + unknown, target(unknown, "qingstor", "own", "", "us-east-1")},
		{"own cluster", aws, "--start 1", target("", "qingstor", "aws", "", "us-east-1")},
		{"S3 by its header", own, "--endpoint " + unknown + "," + s3, target(unknown+" "+s3, "s3", "own", "", "us-east-1")},
		{"S3 by its error", own, "--endpoint " + xml, target(xml, "s3", "own", "", "us-east-1")},
		{"QingStor with AWS variables", aws, "--endpoint " + qingstor, target(qingstor, "qingstor", "aws", "", "eu-1")},
		{"unknown API with AWS variables", aws, "--endpoint " + unknown, target(unknown, "s3", "aws", "", "eu-1")},
		{"--api first", aws, "--api qingstor", target(s3, "qingstor", "aws", "", "eu-1")},
	} {
		o, f := &options{Config: load.Defaults()}, pflag.NewFlagSet("", pflag.ContinueOnError)
		o.declare(f, env{})
		if err := f.Parse(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		if err := o.complete(t.Context(), f, env{getenv: variables(c.environ)}); err != nil || !reflect.DeepEqual(o.Target, c.want) {
			t.Errorf("%s: %+v, %v; want %+v", c.name, o.Target, err, c.want)
		}
	}
}

func TestTargetsThatCannotWorkAreRefused(t *testing.T) {
	s3, qingstor := refusing(t, "X-Amz-Request-Id", ""), refusing(t, "X-Qs-Request-Id", "")
	getenv := variables("AWS_ACCESS_KEY_ID=ID AWS_SECRET_ACCESS_KEY=secret AWS_SESSION_TOKEN=token")
	for endpoints, want := range map[string]string{s3 + "," + qingstor: "use endpoints of one API", qingstor: "AWS_SESSION_TOKEN"} {
		var stderr bytes.Buffer
		if status := run(t.Context(), []string{"--endpoint", endpoints}, io.Discard, &stderr, getenv); status != 2 || !strings.Contains(stderr.String(), want) {
			t.Errorf("status %d, %q; want 2 and %q", status, &stderr, want)
		}
	}
}

func TestEverySignedRequestHasTheSessionToken(t *testing.T) {
	var with, without atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Security-Token") == "token" && strings.Contains(r.Header.Get("Authorization"), "x-amz-security-token") {
			with.Add(1)
		} else {
			without.Add(1)
		}
	}))
	defer server.Close()
	stores, hangUp := store.Target{
		Endpoints: []string{server.URL}, Dialect: "s3", Region: "us-east-1", AccessKeyID: "ID", SecretAccessKey: "secret", SessionToken: "token",
	}.Open(1)
	defer hangUp()
	errSDK, errOwn := stores[0].CreateBucket(t.Context(), "bucket"), stores[0].DeleteObject(t.Context(), "bucket", "key")
	if errSDK != nil || errOwn != nil || with.Load() != 2 || without.Load() != 0 {
		t.Errorf("%d requests with the token, %d without; %v, %v", with.Load(), without.Load(), errSDK, errOwn)
	}
}
