package replicate

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Destinations store stamps, so a different one would copy every object again.
func TestStampIsStable(t *testing.T) {
	o := metadata.Object{Key: "key", ID: layout.UploadID{1}, Size: 5, ETag: "etag", Modified: time.Unix(1, 2), Headers: metadata.Headers{"a": "b", "c": "d"}}
	o.Tags = metadata.Tags{"k": "v"}
	const want = "0000000000000abc-295e4372-8922b6a6df63ffcf-2a9d71d0"
	s := newStamp(0xabc, &o)
	if s.String() != want {
		t.Errorf("the stamp is %s, want %s", s, want)
	}
	if read, ok := parseStamp(s.String(), "key"); !ok || read != s {
		t.Errorf("it is read as %v, %t", read, ok)
	}
	if _, ok := parseStamp(s.String(), "another key"); ok {
		t.Error("it is valid for another key")
	}
	s.change = 1<<50 + 3
	read, ok := parseStamp(s.String(), "key")
	if len(s.String()) != StampSize || !ok || read.change != s.change || read.content != s.content || !read.hasState(&o) {
		t.Errorf("%s is read as %v, %t", s, read, ok)
	}
	if o.Tags = nil; read.hasState(&o) {
		t.Error("the packed stamp misses a change of tags")
	}
}

func TestSplit(t *testing.T) {
	const mib = 1 << 20
	for _, tc := range []struct {
		name, etag  string
		parts, want []int64
		multipart   bool
	}{
		{"no parts", "e", nil, []int64{0}, false},
		{"one PUT", "e", []int64{100 * mib}, []int64{100 * mib}, false},
		{"upload of one part", "e-1", []int64{7}, []int64{7}, true},
		{"parts are kept", "e-3", []int64{9 * mib, 5 * mib, 1}, []int64{9 * mib, 5 * mib, 1}, true},
		{"small parts", "e-2", []int64{4 * mib, 1}, []int64{4*mib + 1}, false},
		{"many small parts", "e-5", slices.Repeat([]int64{4 * mib}, 5), []int64{16 * mib, 4 * mib}, true},
		{"too many parts", "e-10001", slices.Repeat([]int64{20_000_000}, 10_001), slices.Repeat([]int64{20_002_000}, 10_000), true},
	} {
		o := metadata.Object{ETag: tc.etag}
		var parts []metadata.Part
		for _, size := range tc.parts {
			parts, o.Size = append(parts, metadata.Part{Size: size}), o.Size+size
		}
		pieces, multipart := split(&o, parts)
		var sizes []int64
		var end int64
		for _, p := range pieces {
			if p.offset != end {
				t.Errorf("%s: a piece starts at %d, want %d", tc.name, p.offset, end)
			}
			sizes, end = append(sizes, p.size), end+p.size
		}
		if !slices.Equal(sizes, tc.want) || multipart != tc.multipart {
			t.Errorf("%s: %d pieces that begin with %d, multipart %t", tc.name, len(sizes), sizes[0], multipart)
		}
	}
}

type progressRows struct {
	consumers []metadata.Consumer
	retry     *metadata.Retry
}

func (r progressRows) BucketConsumers(string) ([]metadata.Consumer, error) { return r.consumers, nil }

func (r progressRows) RetryOf(metadata.ConsumerID, string) (metadata.Retry, bool, error) {
	if r.retry == nil {
		return metadata.Retry{}, false, nil
	}
	return *r.retry, true, nil
}

func TestStatus(t *testing.T) {
	rules, _ := json.Marshal(plan{Rules: []Rule{{Prefix: "in/"}}})
	at := func(cursor uint64, scan metadata.Scan) metadata.Consumer {
		return metadata.Consumer{Kind: metadata.ConsumerReplication, Rules: rules, Cursor: cursor, Scan: scan}
	}
	done, behind := at(10, metadata.Scan{}), at(9, metadata.Scan{})
	scanning := func(since uint64, after string) []metadata.Consumer {
		return []metadata.Consumer{at(20, metadata.Scan{Running: true, CatchUp: true, Since: since, After: after})}
	}
	for name, tc := range map[string]struct {
		rows progressRows
		key  string
		want Status
	}{
		"delivered":           {progressRows{consumers: []metadata.Consumer{{Kind: metadata.ConsumerNotification}, done}}, "in/k", Completed},
		"no rule":             {progressRows{consumers: []metadata.Consumer{behind}}, "out/k", ""},
		"one target behind":   {progressRows{consumers: []metadata.Consumer{done, behind, done}}, "in/k", Pending},
		"long transfer":       {progressRows{[]metadata.Consumer{done}, &metadata.Retry{Seq: 10}}, "in/k", Pending},
		"failing":             {progressRows{[]metadata.Consumer{done}, &metadata.Retry{Seq: 10, Error: "no"}}, "in/k", Failed},
		"a later one failing": {progressRows{[]metadata.Consumer{done}, &metadata.Retry{Seq: 11, Error: "no"}}, "in/k", Completed},
		"ahead of the scan":   {progressRows{consumers: scanning(9, "in/j")}, "in/k", Pending},
		"behind the scan":     {progressRows{consumers: scanning(9, "in/k")}, "in/k", Completed},
		"before the overflow": {progressRows{consumers: scanning(10, "")}, "in/k", Completed},
	} {
		p, o := &Progress{Registry: tc.rows}, metadata.Object{Key: tc.key, ObjectSync: metadata.ObjectSync{Changed: 10}}
		got, err := p.Status(metadata.Bucket{BucketSync: metadata.BucketSync{Replicated: true}}, o)
		awaited, _ := p.Awaited(&o)
		if got != tc.want || err != nil || awaited != (got == Pending || got == Failed) {
			t.Errorf("%s: %q, %v, awaited %t; want %q", name, got, err, awaited, tc.want)
		}
	}
}

func TestNothingIsCompleteDuringAMigration(t *testing.T) {
	rules, _ := json.Marshal(plan{Rules: []Rule{{}}})
	p := &Progress{Registry: progressRows{consumers: []metadata.Consumer{{Kind: metadata.ConsumerReplication, Rules: rules}}}}
	if got, err := p.Status(metadata.Bucket{BucketSync: metadata.BucketSync{Replicated: true, Migrating: true}}, metadata.Object{}); got != Pending {
		t.Errorf("the status is %q: %v", got, err)
	}
}

func TestAPromotedReplicaRefusesItsOldSource(t *testing.T) {
	promoted := metadata.Bucket{BucketSync: metadata.BucketSync{Source: 7}}
	if Admit(promoted, http.MethodPut, http.Header{Header: {"0000000000000007"}}) == nil {
		t.Error("the old source may write")
	}
	if err := Admit(promoted, http.MethodPut, http.Header{Header: {"0000000000000008"}}); err != nil {
		t.Errorf("another source: %v", err)
	}
}

func TestCommonPrefixIsText(t *testing.T) {
	if got := (&plan{Rules: []Rule{{Prefix: "a/é"}, {Prefix: "a/ê"}}}).prefix(); got != "a/" {
		t.Errorf("the common prefix is %q", got)
	}
}
