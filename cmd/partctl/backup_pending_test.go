package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestARestoreListsWhatSavesDataBeforeWhatDestroysIt(t *testing.T) {
	var out strings.Builder
	writePending(&out, pendingAfter(metadata.BackupReport{Pending: metadata.BackupPending{Replications: []string{"photos", "vault"}}}, false))
	want := []string{
		"partctl feed resume --dry-run", "partctl feed copy-back photos", "partctl feed copy-back vault",
		"partctl registry release", "partctl feed resume",
	}
	if got := regexp.MustCompile(`partctl .*`).FindAllString(out.String(), -1); !slices.Equal(got, want) {
		t.Errorf("want the commands %q in:%s", want, &out)
	}
}
