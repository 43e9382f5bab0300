package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file implements metadata=true, MinIO's extension that adds metadata and tags to listings.
// Clients delete objects because a tag is missing there. So only a lack of permission leaves details
// out: any other obstacle ends the page early or fails the request.

// Limits of one page with details.
const (
	maxPageDetails = 1 << 20 // encoded bytes; the page ends with the entry that reaches it
	maxPageStubs   = 128     // described by the source of a migration
	maxPageReads   = 3       // attempts to read a page whose first stub is described
)

// objectDetails is what metadata=true adds to an entry.
type objectDetails struct {
	UserMetadata userMetadata `xml:",omitempty"`
	UserTags     string       `xml:",omitempty"` // in the form of a URL query
}

// userMetadata is encoded as one element for each header.
type userMetadata []listedHeader

type listedHeader struct{ Name, Value string }

// wantsDetails reads the parameter metadata.
func (c *call) wantsDetails() (bool, error) {
	if c.query["metadata"] == "" {
		return false, nil
	}
	wanted, err := strconv.ParseBool(c.query["metadata"])
	switch {
	case err != nil:
		return false, object.Refuse(signature.InvalidArgument, "The parameter metadata must be true or false")
	case wanted && c.presigned2(): // the holder of the URL could have added it
		return false, object.Refuse(signature.AccessDenied, "Signature Version 2 does not sign the parameter metadata. Use Signature Version 4.")
	}
	return wanted, nil
}

// objectPage reads a page of objects, and the details of each if the request asks for them.
func (c *call) objectPage(ctx context.Context, q metadata.ListQuery) (page metadata.ObjectPage, _ []objectDetails, _ error) {
	wanted, err := c.wantsDetails()
	if err != nil {
		return page, nil, err
	}
	if !wanted {
		page, err = c.Registry.Objects(ctx, c.bucket.Name, api.PlainPage(q))
		return page, nil, err
	}
	details, err := c.readDetails(ctx, func() (_ []metadata.ListedVersion, err error) {
		page, err = c.Registry.Objects(ctx, c.bucket.Name, api.DetailedPage(q))
		versions := make([]metadata.ListedVersion, len(page.Objects))
		for i, o := range page.Objects {
			versions[i] = metadata.ListedVersion{Object: o, Latest: true}
		}
		return versions, err
	})
	if n := len(details); err == nil && n < len(page.Objects) {
		page.Objects, page.Next = page.Objects[:n], page.Objects[n-1].Key
		page.CommonPrefixes = prefixesBefore(page.CommonPrefixes, page.Next)
	}
	return page, details, err
}

// versionPage is objectPage for versions.
func (c *call) versionPage(ctx context.Context, q metadata.VersionQuery) (page metadata.VersionPage, _ []objectDetails, _ error) {
	wanted, err := c.wantsDetails()
	if err != nil {
		return page, nil, err
	}
	if !wanted {
		q.ListQuery = api.PlainPage(q.ListQuery)
		page, err = c.Objects.ListVersions(ctx, c.bucket.Name, q)
		return page, nil, err
	}
	q.ListQuery = api.DetailedPage(q.ListQuery)
	details, err := c.readDetails(ctx, func() (_ []metadata.ListedVersion, err error) {
		page, err = c.Objects.ListVersions(ctx, c.bucket.Name, q)
		return page.Versions, err
	})
	if n := len(details); err == nil && n < len(page.Versions) {
		last := &page.Versions[n-1]
		page.Versions, page.NextKey, page.NextVersion = page.Versions[:n], last.Key, last.Version()
		page.CommonPrefixes = prefixesBefore(page.CommonPrefixes, last.Key)
	}
	return page, details, err
}

func prefixesBefore(sorted []string, key string) []string {
	n, _ := slices.BinarySearch(sorted, key)
	return sorted[:n]
}

// readDetails returns the details of the first entries of the page that it read last: of at least one,
// unless the page is empty. It reads again after describing stubs, so a page shows one instant.
func (c *call) readDetails(ctx context.Context, read func() ([]metadata.ListedVersion, error)) ([]objectDetails, error) {
	for attempt := range maxPageReads {
		versions, err := read()
		if err != nil {
			return nil, err
		}
		page := detailPage{call: c, authorizer: c.Objects.NewJudge(ctx), current: map[policy.Need]object.Permissions{}}
		if err := page.collect(versions); err != nil {
			return nil, err
		}
		if len(page.stubs) == 0 || attempt > 0 && len(page.details) > 0 {
			return page.details, c.body.Hold(int64(page.size))
		}
		if err := c.Objects.DescribeStubs(ctx, page.stubs); err != nil {
			return nil, err
		}
	}
	return nil, metadata.ErrStub
}

// detailPage collects the details that a caller may read.
type detailPage struct {
	call       *call
	authorizer *object.Judge
	current    map[policy.Need]object.Permissions // for requests without a version ID, which all keys share

	details []objectDetails   // of the entries before the first of the stubs
	size    int               // of their encoding
	stubs   []metadata.Object // that must be described first
}

// collect goes through versions until it reaches a limit of the page.
func (p *detailPage) collect(versions []metadata.ListedVersion) error {
	p.authorizer.ForKeys(len(versions))
	var encoded xmlBuffer
	for i := 0; i < len(versions) && p.size < maxPageDetails && len(p.stubs) < maxPageStubs; i++ {
		switch d, err := p.detailsOf(&versions[i]); {
		case errors.Is(err, metadata.ErrStub):
			p.stubs = append(p.stubs, versions[i].Object)
		case errors.Is(err, object.ErrTooCostly) && i > 0:
			return nil
		case err != nil:
			return err
		case len(p.stubs) == 0:
			encoded.Reset()
			encoded.details(d)
			p.details, p.size = append(p.details, d), p.size+encoded.Len()
		}
	}
	return nil
}

// detailsOf returns what HeadObject and GetObjectTagging would tell the caller, or metadata.ErrStub if
// only the source of a migration knows that.
func (p *detailPage) detailsOf(v *metadata.ListedVersion) (d objectDetails, err error) {
	if v.DeleteMarker {
		return d, nil
	}
	may := func(need policy.Need) bool {
		refusal := p.check(need, v)
		if refusal == nil && v.Stub == metadata.StubListed {
			refusal = metadata.ErrStub
		}
		if err == nil && !errors.Is(refusal, object.ErrDenied) {
			err = refusal
		}
		return refusal == nil
	}
	if may(policy.HeadObject.Need()) {
		d.UserMetadata = listedHeaders(&v.Object, may)
	}
	if may(policy.ReadTags.Need()) {
		tags := url.Values{}
		for key, value := range v.Tags {
			tags.Set(key, value)
		}
		d.UserTags = strings.ReplaceAll(tags.Encode(), "+", "%20") // some clients do not read a plus as a space
	}
	return d, err
}

// check returns nil if the caller has a permission on a version: because it is the current one, or by its
// ID in a listing that shows IDs.
func (p *detailPage) check(need policy.Need, v *metadata.ListedVersion) error {
	err := object.ErrDenied
	if v.Latest {
		err = p.checkAs(need, &v.Object)
	}
	if errors.Is(err, object.ErrDenied) && p.call.route.action == policy.ListVersions {
		err = p.checkAs(need.ForVersion(v.Version()), &v.Object)
	}
	return err
}

func (p *detailPage) checkAs(need policy.Need, o *metadata.Object) (err error) {
	permissions, ok := p.current[need]
	if !ok {
		who, op := p.call.subject(), p.call.newOperation()
		op.Set(policy.KeyVersionID, string(need.Version))
		who.Values = op
		if permissions, err = p.authorizer.PermissionsFor(who, need, p.call.bucket); err != nil {
			return err
		}
		if need.Version == "" {
			p.current[need] = permissions
		}
	}
	return permissions.ToListed(o)
}

// listedHeaders returns the stored headers of an object in MinIO's spelling, sorted by name.
func listedHeaders(o *metadata.Object, may func(policy.Need) bool) (headers userMetadata) {
	kept := object.Attributes(o.Headers)
	if kept.Encrypted() { // reading the metadata of an SSE-C object needs its key
		return userMetadata{{ownKey + "Algorithm", object.KeyAlgorithm}}
	}
	add := func(name, value string) { headers = append(headers, listedHeader{name, value}) }
	for _, name := range s3header.Stored {
		if value := kept[name]; value != "" {
			add(name, value)
		}
	}
	if kept["content-type"] == "" {
		add("content-type", defaultContentType)
	}
	for name, value := range kept.User() {
		add(elementName(http.CanonicalHeaderKey(metaPrefix+name)), value)
	}
	if m := sse.Of(o.DataKey); m.Encrypts() {
		add(sse.AlgorithmHeader, string(m.Algorithm))
	}
	if class := kept.StorageClass(); class != object.Standard {
		add("x-amz-storage-class", class)
	}
	if o.Lock.Mode != 0 && may(object.ReadRetentionNeed) {
		add(strings.ToLower(lockModeHeader), lockModes[o.Lock.Mode])
		add(strings.ToLower(lockUntilHeader), xmlTime(o.Lock.Until))
	}
	if o.Lock.Hold != 0 && may(object.ReadLegalHoldNeed) {
		add(strings.ToLower(legalHoldHeader), legalHolds[o.Lock.Hold])
	}
	slices.SortFunc(headers, func(a, b listedHeader) int { return strings.Compare(a.Name, b.Name) })
	return headers
}

// elementName escapes the characters of a header's name that could break an XML name, as in _x0024_ for $.
func elementName(header string) string {
	var name strings.Builder
	for _, r := range header {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' || r == '_' || r == '.' {
			name.WriteRune(r)
		} else {
			fmt.Fprintf(&name, "_x%04X_", r)
		}
	}
	return name.String()
}
