package faulttable

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
)

// exception allows 503 responses in some cells, for at most longestOutage.
type exception struct {
	cells  string // a regular expression for the whole of SHAPE/FAULT/ROLE
	reason string // a sentence for the benchmarks page
}

// exceptions lists the only cells in which a request may fail.
var exceptions = []exception{{
	cells:  ".*/large-packets/leader",
	reason: "The faulty leader can win one more election before it detects the fault, so replacing it can outlast a request's timeout.",
}}

// longestOutage limits the time from the first 503 response to the last.
const longestOutage = 15 * time.Second

// exception returns the index of the cell's exception, or -1.
func (c cell) exception() int {
	return slices.IndexFunc(exceptions, func(e exception) bool {
		return regexp.MustCompile("^(" + e.cells + ")$").MatchString(c.String())
	})
}

// checkFailures returns an error if requests failed in a way that the cell does not allow.
func checkFailures(c cell, all requests, faultBegan time.Time) error {
	failures := all.where(failed)
	if len(failures) > 0 && c.exception() < 0 {
		return fmt.Errorf("%d requests failed, and the cell has no exception", len(failures))
	}
	return checkOutage(failures, faultBegan)
}

func checkOutage(failures requests, faultBegan time.Time) error {
	for _, r := range failures {
		switch {
		case r.Ended.Before(faultBegan):
			return errors.New("a request failed before the fault")
		case qsclient.StatusOf(r.Err) != http.StatusServiceUnavailable:
			return errors.New("a request failed with something other than 503")
		case r.Ended.Sub(failures[0].Ended) > longestOutage:
			return fmt.Errorf("requests failed for more than %s", longestOutage)
		}
	}
	return nil
}

func TestAnExceptionAllowsOnlyAShortOutage(t *testing.T) {
	testtier.Slow(t)
	unavailable := &qsclient.Error{Status: http.StatusServiceUnavailable}
	for name, tc := range map[string]struct {
		failures requests
		allowed  bool
	}{
		"15 seconds":       {requests{timed(0, 2, unavailable), timed(16, 17, unavailable)}, true},
		"16 seconds":       {requests{timed(0, 2, unavailable), timed(16, 18, unavailable)}, false},
		"before the fault": {requests{timed(-2, -1, unavailable)}, false},
		"500":              {requests{timed(0, 1, &qsclient.Error{Status: http.StatusInternalServerError})}, false},
		"no response":      {requests{timed(0, 1, io.ErrUnexpectedEOF)}, false},
	} {
		if err := checkOutage(tc.failures, time.Unix(0, 0)); (err == nil) != tc.allowed {
			t.Errorf("%s: got %v, want allowed = %t", name, err, tc.allowed)
		}
	}
}
