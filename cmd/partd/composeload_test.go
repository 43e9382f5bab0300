package main

import (
	"strings"
	"testing"
)

func TestComposeLoadAimsOnlyARunWithoutATarget(t *testing.T) {
	const (
		qingstor = "--endpoint=http://a:7070 --endpoint=http://b:7070"
		s3       = "--endpoint=http://a:9000 --endpoint=http://b:9000"
	)
	for args, want := range map[string]string{
		"":                               qingstor,
		"--verify --ledger run -o json":  qingstor,
		"-ojson --ops=5":                 qingstor,
		"--verify --api s3":              s3,
		"--ops 5 --endpoint http://b:90": "",
		"--start 3":                      "",
		"verify --ledger run":            "",
		"--help":                         "",
	} {
		if got := strings.Join(defaultEndpoints("a,b", strings.Fields(args)), " "); got != want {
			t.Errorf("%q gets %q, want %q", args, got, want)
		}
	}
}
