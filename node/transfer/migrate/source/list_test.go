package source

import (
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

func TestVersionsEndUpNewestFirstOrAreRefused(t *testing.T) {
	// "a2*" is the current version 2 of the key a. An empty result means ErrVersionOrder.
	for _, c := range []struct{ after, listed, want string }{
		{"", "a2* a1 b1*", "a2 a1 b1"},
		{"", "a1 a2 a3* b1 b2*", "a3 a2 a1 b2 b1"},
		{"a3", "a2 a1 b1*", "a2 a1 b1"},
		{"a3", "a3* a2", "a3 a2"}, // the marker is repeated
		{"", "a1 a3* a2", ""},
		{"a1", "a2 a3*", ""},
		{"a1", "a2*", ""},
	} {
		var entries []remote.Entry
		for _, word := range strings.Fields(c.listed) {
			entries = append(entries, remote.Entry{Key: word[:1], VersionID: word[1:2], Latest: len(word) > 2})
		}
		var at metadata.ListPosition
		if c.after != "" {
			at = metadata.ListPosition{Key: c.after[:1], Version: c.after[1:]}
		}
		err := newestFirst(entries, at)
		var got []string
		for _, e := range entries {
			got = append(got, e.Key+e.VersionID)
		}
		if c.want == "" && !errors.Is(err, ErrVersionOrder) || c.want != "" && (err != nil || strings.Join(got, " ") != c.want) {
			t.Errorf("%q after %q: %v, %v", c.listed, c.after, got, err)
		}
	}
}
