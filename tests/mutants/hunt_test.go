package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestOnlyAFailureThatTheMutantCausesIsACatch(t *testing.T) {
	testtier.Gate(t)
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod": {Data: []byte("module sample\n")},
		"p/p.go": {Data: []byte("package p\nconst limit = 1\n")},
		"p/p_test.go": {Data: []byte(`package p
			import "testing"
			func TestSharp(t *testing.T) { if limit != 1 { t.Fail() } }
			func TestBlind(t *testing.T) {}
			func TestBroken(t *testing.T) { t.Fail() }`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for test, want := range map[string]string{"TestSharp": "TestSharp", "TestBlind": "SURVIVED", "TestBroken": "NOT TRIED"} {
		var out strings.Builder
		err := hunt(&out, t.TempDir(), []mutant{{name: "off by one", file: "p/p.go", old: "= 1", new: "= 2", tests: test, in: "p"}})
		if !strings.HasSuffix(out.String(), want+"\n") || (err == nil) != (want == test) {
			t.Errorf("with %s, want %s: %v\n%s", test, want, err, &out)
		}
	}
}
