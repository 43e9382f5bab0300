// Package kubernetes follows the Kubernetes guide on the cluster of KUBECONFIG. See docs/design/testing.md.
//
// Each test has its own namespace. Partstore's pods run only on the given machines, and no other machine is drained, stopped
// or deleted.
package kubernetes

import (
	"flag"
	"os"
	"strings"
	"testing"
)

const (
	release, lastRelease = "0.8.0", "0.7.0"
	lastCommit           = "c41db7a0"
	root                 = "../.."
)

var (
	image        = flag.String("image", "", "the image's repository, with the tags "+release+" and "+lastRelease)
	storageClass = flag.String("storage-class", "", "a class of local volumes")
	machineList  = flag.String("machines", "", "four Kubernetes nodes, separated by commas; one is stopped and deleted")
	stopProgram  = flag.String("stop", "", "a program that turns off the machine that its argument names")
)

func machines() []string { return strings.Split(*machineList, ",") }

func needCluster(t *testing.T) {
	t.Helper()
	if *image == "" {
		t.Skip("opt-in: give a Kubernetes cluster, as docs/design/testing.md describes")
	}
	if os.Getenv("KUBECONFIG") == "" || *storageClass == "" || *stopProgram == "" || len(machines()) != 4 {
		t.Fatal("set KUBECONFIG, -storage-class, -stop, and four -machines")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
