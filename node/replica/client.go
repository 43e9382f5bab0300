package replica

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/remote"
)

// maxListing limits the response to one listing, in bytes. It allows millions of versions of a key.
const maxListing = 1 << 30

// Probe reports whether a destination is a Partstore bucket in replica mode. Other stores answer
// the request as a listing, or refuse it.
func Probe(ctx context.Context, dest *remote.Client) (bool, error) {
	resp, err := dest.Do(ctx, remote.Request{Method: http.MethodGet, Query: url.Values{Parameter: {opProbe}, "max-keys": {"1"}}})
	if refusal := new(remote.Error); errors.As(err, &refusal) && (refusal.Status < http.StatusInternalServerError || refusal.Status == http.StatusNotImplemented) {
		return refusal.Header.Get(modeHeader) != "", nil
	}
	if err != nil {
		return false, err
	}
	return resp.Header.Get(modeHeader) != "", resp.Body.Close()
}

// client makes the requests of one source bucket.
type client struct {
	dest   *remote.Client
	source metadata.FeedID
}

// do sends a request. It refuses a response that is not from a replica.
func (c client) do(ctx context.Context, op string, r remote.Request) (*http.Response, error) {
	query := url.Values{Parameter: {op}, "source": {fmt.Sprintf("%016x", uint64(c.source))}}
	maps.Copy(query, r.Query)
	r.Method, r.Query = cmp.Or(r.Method, http.MethodPost), query
	resp, err := c.dest.Do(ctx, r)
	if err == nil && resp.Header.Get(modeHeader) == "" {
		return nil, errors.Join(errors.New("the destination is no longer a Partstore replica"), resp.Body.Close())
	}
	return resp, err
}

// post sends a request whose response has no body.
func (c client) post(ctx context.Context, op string, r remote.Request) (http.Header, error) {
	resp, err := c.do(ctx, op, r)
	if err != nil {
		return nil, err
	}
	return resp.Header, resp.Body.Close()
}

// list returns the entries of a listing, and whether more follow.
func (c client) list(ctx context.Context, op string, query url.Values) (entries []entry, more bool, err error) {
	resp, err := c.do(ctx, op, remote.Request{Method: http.MethodGet, Query: query})
	if err != nil {
		return nil, false, err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(io.LimitReader(resp.Body, maxListing))
	for lines.Scan() {
		if line := lines.Text(); line == endOfList || line == endOfPage {
			return entries, line == endOfPage, nil
		}
		e, err := parseEntry(lines.Text())
		if err != nil {
			return nil, false, fmt.Errorf("list the replica: %w", err)
		}
		entries = append(entries, e)
	}
	return nil, false, fmt.Errorf("list the replica: %w", cmp.Or(lines.Err(), io.ErrUnexpectedEOF))
}

// change returns a request about one version. was is what the replica has under its ID.
func change(v *version, was entry) remote.Request {
	return remote.Request{
		Query:  url.Values{KeyParameter: {v.Key}, "was": {was.digest()}},
		Header: http.Header{versionHeader: {v.encode()}},
	}
}
