// Package machines follows the guides on machines with real systemd, and reboots them after every procedure. Run it with
// scripts/machines.
//
// A machine is a Debian system under systemd-nspawn, with the package installed and default settings. node1 is at 10.0.0.1.
// A client on another host writes throughout each procedure, and then checks its ledger through every node.
package machines

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	debian      = flag.String("debian", "", "a Debian tree with systemd; it is not changed")
	newPackage  = flag.String("new", "", "the package to test")
	nextPackage = flag.String("next", "", "the package to test, with a higher version, for the soak")
	lastPackage = flag.String("last", "", "the package of the last release")
)

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	flag.Parse()
	if *debian == "" {
		fmt.Println("run these tests with scripts/machines")
		os.Exit(2)
	}
	if err := lan.Isolate(); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
