package main

import (
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

func TestRestartCheckKeepsDrivesInUse(t *testing.T) {
	drive, link := t.TempDir(), t.TempDir()+"/link"
	if os.WriteFile(drive+"/store", nil, 0o600) != nil || os.Symlink(drive, link) != nil {
		t.Fatal("cannot create the drive")
	}
	for name, tc := range map[string]struct {
		known   datadir.KnownDrive
		dirs    []string
		refused bool
	}{
		"unchanged":       {datadir.KnownDrive{Dir: drive}, []string{drive}, false},
		"other path":      {datadir.KnownDrive{Dir: drive}, []string{link}, false},
		"typo":            {datadir.KnownDrive{Dir: drive}, []string{drive + "x"}, true},
		"empty directory": {datadir.KnownDrive{Dir: drive}, []string{t.TempDir()}, true},
		"left out":        {datadir.KnownDrive{Dir: drive}, nil, true},
		"added":           {datadir.KnownDrive{Dir: drive, Added: true}, nil, false},
		"dead":            {datadir.KnownDrive{Dir: drive, Dead: true}, nil, false},
		"gone":            {datadir.KnownDrive{Dir: drive + "x"}, nil, false},
	} {
		err := checkDrivesKept(node.Config{DataDir: t.TempDir(), StoreDirs: tc.dirs}, datadir.Identity{Drives: []datadir.KnownDrive{tc.known}})
		if (err != nil) != tc.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func onFreePorts() node.Config {
	const free = "127.0.0.1:0"
	return node.Config{
		ClientListen: free, PeerListen: free, GossipListen: free, AdminListen: free, S3Listen: "off", ConsoleListen: "off", WebsiteListen: "off",
	}
}

func TestRestartCheckNeedsAWritableDataDirectory(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("SKIPPED: root can write to any directory")
	}
	cfg := onFreePorts()
	cfg.DataDir = t.TempDir() + "/data"
	if err := os.Mkdir(cfg.DataDir, 0o500); err != nil {
		t.Fatal(err)
	}
	if err := reportCheck(io.Discard, cfg, nil); err == nil || !strings.Contains(err.Error(), "cannot write") {
		t.Errorf("got %v", err)
	}
}

func TestRestartCheckFindsPortsOfOtherPrograms(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	cfg := onFreePorts()
	cfg.DataDir, cfg.S3Listen = t.TempDir(), l.Addr().String()
	_, port, _ := net.SplitHostPort(cfg.S3Listen)
	for held, refused := range map[string]bool{cfg.S3Listen: false, "[::]:" + port: false, "127.0.0.2:" + port: true, "127.0.0.1:1": true} {
		if err := reportCheck(io.Discard, cfg, []string{"PARTD_LISTENING=" + held}); (err != nil) != refused {
			t.Errorf("the node holds %s: %v", held, err)
		}
	}
}
