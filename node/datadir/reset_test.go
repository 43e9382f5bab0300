package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyADeletedSingleNodeIsForgotten(t *testing.T) {
	for _, tc := range []struct {
		name       string
		standalone bool
		change     func(dir string) error
		want       bool
	}{
		{"deleted", true, os.RemoveAll, true},
		{"emptied", true, func(dir string) error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) }, true},
		{"member of a larger cluster", false, os.RemoveAll, false},
		{"renamed", true, func(dir string) error { return os.Rename(dir, dir+".old") }, false},
		{"untouched", true, func(string) error { return nil }, false},
	} {
		dir, trace, id := filepath.Join(t.TempDir(), "data"), aTrace(), newIdentity("node1")
		trace.Node, trace.Standalone = id.Node, true
		err := errors.Join(os.Mkdir(dir, 0o700), Save(dir, id), leaveOneTrace(dir, trace))
		trace.Standalone = tc.standalone // simulate a cluster that grew after the first trace file was written
		if err := errors.Join(err, leaveOneTrace(dir, trace), tc.change(dir)); err != nil {
			t.Fatal(err)
		}
		forgot, err := ForgetDeleted(dir)
		_, found, errFind := FindTrace(dir)
		if forgot != tc.want || found == tc.want || errors.Join(err, errFind) != nil {
			t.Errorf("%s: forgotten %t, %v; trace found %t, %v", tc.name, forgot, err, found, errFind)
		}
	}
}

func TestAnEmptiedDirectoryIsForgottenUnlessItsDataMayExist(t *testing.T) {
	for _, tc := range []struct {
		folder           string
		standalone, want bool
	}{{"photos", true, true}, {StoreDir, true, false}, {"photos", false, false}} {
		dir, trace := filepath.Join(t.TempDir(), "data"), aTrace()
		trace.Standalone = tc.standalone
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, tc.folder), 0o700), writeTrace(traceOf(dir, dir), traceFile{Trace: trace})); err != nil {
			t.Fatal(err)
		}
		forgot, err := ForgetEmptied(dir)
		if _, found, _ := FindTrace(dir); forgot != tc.want || found == tc.want || err != nil {
			t.Errorf("%+v: forgotten %t, %v; trace found %t", tc, forgot, err, found)
		}
	}
}

func TestAnEmptiedDirectoryIsNotForgottenIfDrivesWereAdded(t *testing.T) {
	dir, trace := filepath.Join(t.TempDir(), "data"), traceFile{Trace: aTrace(), Added: []KnownDrive{{Dir: "/mnt/drive2", Added: true}}}
	trace.Standalone = true
	if err := errors.Join(os.Mkdir(dir, 0o700), writeTrace(traceOf(dir, dir), trace)); err != nil {
		t.Fatal(err)
	}
	if forgot, err := ForgetEmptied(dir); forgot || err != nil || len(DriveDirs(dir, nil)) != 1 {
		t.Errorf("forgotten %t, %v; drives %q", forgot, err, DriveDirs(dir, nil))
	}
}
