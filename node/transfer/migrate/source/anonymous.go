package source

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/node/transfer/remote"
)

// Vendor is the maker of a store, as far as its address and its Server header tell.
type Vendor int

// The vendors that differ in Block Public Access.
const (
	OtherVendor Vendor = iota
	Amazon
	Partstore
)

const amazonServer, partstoreServer = "AmazonS3", "Partstore"

// Vendor asks the store who has made it.
func (b Bucket) Vendor(ctx context.Context) (Vendor, error) {
	server, err := b.PolicyHeader(ctx, "Server")
	endpoint, _ := url.Parse(b.client.Endpoint()) // the client has parsed it before
	switch host := strings.TrimSuffix(strings.TrimSuffix(endpoint.Hostname(), "."), ".cn"); {
	case server == amazonServer, strings.HasSuffix(host, ".amazonaws.com"):
		return Amazon, err
	case server == partstoreServer:
		return Partstore, err
	}
	return OtherVendor, err
}

// SampleKeys returns the keys of the first current objects with a prefix.
func (b Bucket) SampleKeys(ctx context.Context, prefix string) (keys []string, _ error) {
	page, err := b.client.Browse(ctx, remote.Query{Prefix: prefix})
	for _, e := range page.Entries {
		keys = append(keys, e.Key)
	}
	return keys, failed(err)
}

// HasPublicACL reports whether an object's ACL grants something to a group of users, such as everyone.
func (b Bucket) HasPublicACL(ctx context.Context, key string) (bool, error) {
	document, err := b.subresource(ctx, "acl", request{key: key})
	return has("URI")(document), err
}

// AnonymousGet returns nil if the store serves an object without credentials.
func (b Bucket) AnonymousGet(ctx context.Context, key string) error {
	b.Urgent = true
	resp, err := b.read(ctx, request{anonymous: true, key: key, header: http.Header{"Range": {"bytes=0-0"}}})
	if remote.Code(err) == "InvalidRange" { // it is empty
		return nil
	} else if err != nil {
		return err
	}
	if resp.Header.Get("ETag") == "" {
		err = remote.ErrNotS3
	}
	return failed(errors.Join(err, resp.Body.Close()))
}

// AnonymousList returns nil if the store lists the bucket without credentials.
func (b Bucket) AnonymousList(ctx context.Context) error { return b.listOne(ctx, true) }
