package traffic

import (
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFilters(t *testing.T) {
	r := &Request{
		Node: "node2", Dialect: "s3", Op: "UploadPart", Status: 503, Client: netip.MustParseAddr("10.1.2.3"),
		User: "usr-1", AccessKey: "PK7", Bucket: "logs", Key: "2026/a", Seconds: 1.5,
	}
	for want, queries := range map[string]string{
		"true":  "& node=node2 dialect=S3 op=upload_part user=usr-1 user=PK7 bucket=logs prefix=2026/ client=10.1.2.3 client=10.0.0.0/8 status=404,5xx status=503&slower=1s",
		"false": "node=node dialect=qingstor op=upload user=usr-2 bucket=log prefix=a client=10.1.2.4 status=500 status=4xx status=503&slower=2s",
		"error": "dialect=ftp client=host status=5 status=404, status=5x3 slower=1 slower=-1s",
	} {
		for query := range strings.FieldsSeq(queries) {
			given, _ := url.ParseQuery(query)
			got := "error"
			if parsed, err := ParseFilter(given.Get); err == nil {
				var f Filter // as another node gets it
				wire, _ := json.Marshal(parsed)
				json.Unmarshal(wire, &f)
				got = strconv.FormatBool(f.Match(r))
			}
			if got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
	}
}

func TestQuantilesOfSeveralNodesAreRightToATenth(t *testing.T) {
	var quick, slow Times
	for ms := 1; ms <= 500; ms++ {
		quick.Add(float64(ms) / 1000)
		slow.Add(float64(500+ms) / 1000)
	}
	quick.Merge(slow)
	for _, share := range []float64{0.001, 0.5, 0.99, 1} {
		if got := quick.Quantile(share); math.Abs(got/share-1) > 0.1 {
			t.Errorf("Quantile(%v) = %v", share, got)
		}
	}
	slow.Add(0)
	slow.Add(1e9)
	if len(slow) != steps || slow.Count() != 502 {
		t.Errorf("with times beyond both ends: %d steps with %d times", len(slow), slow.Count())
	}
}

func TestAnHourForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hour
		h.Add(&Request{Status: 200, Reads: true, Answer: 0.01})
		time.Sleep(59 * time.Minute)
		h.Add(&Request{Status: 201, Answer: 0.01})
		h.Add(&Request{Status: 404, Code: "NoSuchKey", Answer: 0.01})
		h.Add(&Request{Status: 503, Code: "SlowDown", Answer: 0.01})
		if m := h.Minutes(); m[0].Reads.Count() != 1 || m[59].Writes.Count() != 1 || m[59].Failed != 1 {
			t.Errorf("first minute %v, last %v", m[0], m[59])
		}
		time.Sleep(time.Minute)
		if m := h.Minutes(); m[0].Reads.Count() != 0 || m[58].Failed != 1 || m[59].Failed != 0 {
			t.Errorf("a minute later: %v", m)
		}
	})
}

func TestWhatAWatcherIsTooSlowForIsCounted(t *testing.T) {
	var tap Tap
	trace, top := Watch{ID: "trace"}, Watch{ID: "top", By: ByBucket}
	tap.Take(trace)
	tap.Take(top)
	const requests = 3000
	agent := strings.Repeat("\x00", 60_000)
	for i := range requests {
		tap.Add(&Request{Bucket: strconv.Itoa(i), Agent: agent, BytesIn: 1})
	}
	seen, _ := tap.Take(trace)
	if wire, _ := json.Marshal(seen); len(seen.Requests)+int(seen.Lost) != requests || seen.Lost == 0 || len(wire) > 7*maxKept {
		t.Errorf("%d requests in %d bytes and %d lost, of %d", len(seen.Requests), len(wire), seen.Lost, requests)
	}
	if again, _ := tap.Take(trace); len(again.Requests) > 0 || again.Lost > 0 {
		t.Errorf("%d requests are told twice", len(again.Requests))
	}
	if seen, _ = tap.Take(top); len(seen.Sums) != maxNames+1 || seen.Sums[Others].BytesIn != requests-maxNames {
		t.Errorf("%d names, the others %+v", len(seen.Sums), seen.Sums[Others])
	}
}

func TestWatchesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tap Tap
		for i := range maxWatches {
			tap.Take(Watch{ID: strconv.Itoa(i)})
		}
		if _, err := tap.Take(Watch{ID: "more"}); !errors.Is(err, ErrBusy) {
			t.Errorf("one too many: %v", err)
		}
		tap.Take(Watch{ID: "0", Last: true})
		if _, err := tap.Take(Watch{ID: "more"}); err != nil {
			t.Errorf("after one has ended: %v", err)
		}
		time.Sleep(Lease + time.Second)
		if tap.Add(&Request{}); tap.watched.Load() {
			t.Error("watchers who left still cost something")
		}
	})
}
