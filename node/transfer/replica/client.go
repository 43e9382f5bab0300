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
	"github.com/partstore/partstore/node/transfer/remote"
)

// maxListing limits the response to one listing, in bytes. It allows millions of versions of a key.
const maxListing = 1 << 30

// client makes the requests of one source bucket.
type client struct {
	dest   *remote.Client
	source metadata.FeedID

	session *Session // sees the status in each response; optional
}

// do sends a request. It refuses a response that is not from a replica.
func (c client) do(ctx context.Context, op string, r remote.Request) (*http.Response, error) {
	return c.doWith(ctx, op, r, c.dest.Do)
}

// transport sends a request as remote.Client.Do does.
type transport func(context.Context, remote.Request) (*http.Response, error)

func (c client) doWith(ctx context.Context, op string, r remote.Request, send transport) (*http.Response, error) {
	query := url.Values{Parameter: {op}, "source": {fmt.Sprintf("%016x", uint64(c.source))}}
	maps.Copy(query, r.Query)
	r.Method, r.Query = cmp.Or(r.Method, http.MethodPost), query
	before := c.session.snapshot()
	resp, err := send(ctx, r)
	if err != nil {
		return nil, err
	}
	status, err := parseStatus(resp.Header)
	switch {
	case err != nil:
	case !status.Replica:
		err = errors.New("the destination is no longer a Partstore replica")
	default:
		err = c.session.observe(before, status)
	}
	if err != nil {
		return nil, errors.Join(err, resp.Body.Close())
	}
	return resp, nil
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
	more, err = readListing(io.LimitReader(resp.Body, maxListing), func(e entry) bool {
		entries = append(entries, e)
		return true
	})
	if err != nil {
		return nil, false, fmt.Errorf("list the replica: %w", err)
	}
	return entries, more, nil
}

// readListing visits the entries of a listing until visit returns false, and reports whether another page follows.
func readListing(body io.Reader, visit func(entry) bool) (more bool, err error) {
	lines := bufio.NewScanner(body)
	for lines.Scan() {
		if line := lines.Text(); line == endOfList || line == endOfPage {
			return line == endOfPage, nil
		}
		e, err := parseEntry(lines.Text())
		if err != nil || !visit(e) {
			return false, err
		}
	}
	return false, cmp.Or(lines.Err(), io.ErrUnexpectedEOF)
}

// change returns a request about one version. was is what the replica has under its ID.
func change(v *version, was entry) remote.Request {
	return remote.Request{
		Query:  url.Values{KeyParameter: {v.Key}, "was": {was.digest()}},
		Header: http.Header{versionHeader: {v.encode()}},
	}
}
