package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testnodes"
)

func TestTheDefaultKeyWorksThroughAProxyOnlyIfItIsSet(t *testing.T) {
	dir := t.TempDir()
	list := func(url string, header ...string) testnodes.Response {
		r, err := testnodes.S3{URL: url}.As("minioadmin", "minioadmin").Do(t.Context(), "GET", "/", "", header...)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	url, stop := startServer(t, dir, "")
	if r := list(url); r.Status != 200 {
		t.Errorf("from loopback: %+v", r)
	}
	r := list(url, "X-Forwarded-For", "192.0.2.1")
	if r.Status != 403 || !strings.Contains(r.Body, "MINIO_ROOT_USER and MINIO_ROOT_PASSWORD") {
		t.Errorf("through a proxy: %+v", r)
	}
	stop()
	url, _ = startServer(t, dir, "", "MINIO_ROOT_USER=minioadmin", "MINIO_ROOT_PASSWORD=minioadmin")
	if r := list(url, "X-Forwarded-For", "192.0.2.1"); r.Status != 200 {
		t.Errorf("once it is set: %+v", r)
	}
}
