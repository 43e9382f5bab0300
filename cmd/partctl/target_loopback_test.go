package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestTargetTestWarnsOfLoopbackInACluster(t *testing.T) {
	testtier.Gate(t)
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	for _, nodes := range []int{1, 3} {
		n := realNode{t, testcluster.Start(t, nodes, layout.Scheme{})}
		n.must("target add hook --type webhook --url", server.URL)
		if status, _, stderr := n.run("target test hook"); status != 0 || strings.Contains(stderr, "loopback address") != (nodes > 1) {
			t.Errorf("%d nodes: status %d, %q", nodes, status, stderr)
		}
	}
}

func TestNamesLoopback(t *testing.T) {
	for address, want := range map[string]bool{
		"http://127.0.0.2:8080/a": true, "https://LocalHost": true, "http://[::1]/": true, "kafka://k1:9092,localhost:9092": true,
		"http://10.0.0.1/a,localhost": false, "https://localhost.example.com": false, "nats://n1:4222,n2:4222": false,
	} {
		if namesLoopback(address) != want {
			t.Errorf("%s: want %v", address, want)
		}
	}
}
