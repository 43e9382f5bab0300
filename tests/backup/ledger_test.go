package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The ledger is built only from requests and their responses. It shares nothing with the product's backups.

// item names a version of an object, a delete marker, an open upload or one of its parts.
type item struct {
	path    string // /bucket/key
	version string // "null" without versioning
	upload  string
	part    int
}

// content is what a client can learn about an item.
type content struct {
	body    string // not observed for the part of an open upload
	etag    string
	headers string // see describeHeaders
}

var (
	deleteMarker = content{etag: "delete marker"}
	unavailable  = content{etag: "503"}
)

type state map[item]content

// ledger is the history of a client that makes one request at a time, so every instant has one of its states.
type ledger struct {
	states    []state
	uncertain map[string]bool // the paths of requests that failed, and so may take effect at any time
}

func (l *ledger) now() int       { return len(l.states) - 1 }
func (l *ledger) current() state { return l.states[l.now()] }

// differences describes how an observed state differs from the wanted one.
func (l *ledger) differences(want, got state) (lines []string) {
	all := maps.Clone(want)
	maps.Copy(all, got)
	for it := range all {
		w, wanted := want[it]
		g, found := got[it]
		if it.upload != "" {
			w.body = ""
		}
		if !l.uncertain[it.path] && (wanted != found || w != g) {
			lines = append(lines, fmt.Sprintf("%+v: found %v, %s; want %v, %s", it, found, g, wanted, w))
		}
	}
	slices.Sort(lines)
	return lines
}

func (c content) String() string {
	return fmt.Sprintf("%d bytes, ETag %s, %s", len(c.body), c.etag, c.headers)
}

// instantOf returns the state between two positions that equals the observed one.
func (l *ledger) instantOf(got state, first, last int) (state, error) {
	var fewest []string
	for _, want := range l.states[first : last+1] {
		lines := l.differences(want, got)
		if len(lines) == 0 {
			return want, nil
		}
		if fewest == nil || len(lines) < len(fewest) {
			fewest = lines
		}
	}
	return nil, fmt.Errorf("no state from %d to %d matches; the nearest differs in:\n%s", first, last, strings.Join(fewest, "\n"))
}

// sorted returns the items that keep accepts, by path and part number.
func (s state) sorted(keep func(item) bool) []item {
	items := slices.DeleteFunc(slices.Collect(maps.Keys(s)), func(it item) bool { return !keep(it) })
	slices.SortFunc(items, func(a, b item) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return items
}
