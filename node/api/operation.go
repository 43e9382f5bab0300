package api

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Operation is what policy conditions see of a request. It holds only values that the operation
// applies, in canonical form: a header that the operation ignores must not satisfy a condition.
type Operation struct {
	Tags   metadata.Tags // that the operation stores
	values map[policy.Key]string
}

// NewOperation returns an operation with the values that every request has.
func NewOperation(r *http.Request) *Operation {
	o := &Operation{values: map[policy.Key]string{policy.KeyRequestedRegion: signature.DefaultRegion}}
	if r.TLS != nil {
		o.Set(policy.KeyTLSVersion, strings.TrimPrefix(tls.VersionName(r.TLS.Version), "TLS "))
	}
	return o
}

// Value implements policy.Values.
func (o *Operation) Value(key policy.Key) (value string, ok bool, err error) {
	value, ok = o.values[key]
	return value, ok, nil
}

// RequestTags implements policy.Values.
func (o *Operation) RequestTags() (metadata.Tags, error) { return o.Tags, nil }

// Set gives a key a value, unless that is empty.
func (o *Operation) Set(key policy.Key, value string) {
	if value != "" {
		o.values[key] = value
	}
}

// SetListing sets the prefix and delimiter of a listing. An empty parameter is a value.
func (o *Operation) SetListing(parameter func(name string) (value string, given bool)) {
	for name, key := range map[string]policy.Key{"prefix": policy.KeyPrefix, "delimiter": policy.KeyDelimiter} {
		if value, given := parameter(name); given {
			o.values[key] = value
		}
	}
}

// SetCreates says whether a write creates an object, or only prepares one.
func (o *Operation) SetCreates(creates bool) {
	o.Set(policy.KeyObjectCreationOperation, strconv.FormatBool(creates))
}

// SetCondition sets the condition of a write. If-None-Match with an ETag and If-Match with * do
// not count: they replace an object that the client has never seen.
func (o *Operation) SetCondition(c metadata.Condition) {
	switch c.Kind {
	case metadata.IfAbsent:
		o.Set(policy.KeyIfNoneMatch, "*")
	case metadata.IfETag:
		o.Set(policy.KeyIfMatch, c.ETag)
	}
}

// SetSource sets the decoded source of a copy or move.
func (o *Operation) SetSource(source object.Target) {
	o.Set(policy.KeyCopySource, source.Bucket+"/"+source.Key)
}

// SetDirective sets the metadata directive of a copy, which is COPY by default.
func (o *Operation) SetDirective(directive string) {
	o.Set(policy.KeyMetadataDirective, cmp.Or(directive, "COPY"))
}

// SetLock sets the retention and legal hold that a request asks for. A started day counts as a
// whole one.
func (o *Operation) SetLock(l metadata.Lock, now time.Time) {
	o.Set(policy.KeyLockLegalHold, holdNames[l.Hold])
	if l.Mode == 0 {
		return
	}
	const day = 24 * 60 * 60
	o.Set(policy.KeyLockMode, l.Mode.String())
	o.Set(policy.KeyLockRetainUntil, l.Until.UTC().Format(time.RFC3339))
	o.Set(policy.KeyLockRemainingDays, strconv.FormatInt(max(0, l.Until.Unix()-now.Unix()+day-1)/day, 10))
}

var holdNames = map[metadata.LegalHold]string{metadata.HoldOn: "ON", metadata.HoldOff: "OFF"}

// SetSSE sets the algorithm and the KMS key of a write.
func (o *Operation) SetSSE(m sse.Mode) {
	o.Set(policy.KeySSE, string(m.Algorithm))
	o.Set(policy.KeySSEKMSKeyID, m.KeyID)
}

// Inherit sets the storage class, redirect, encryption and tags of a stored object or upload.
func (o *Operation) Inherit(headers metadata.Headers, optional metadata.Optional) {
	attributes := object.Attributes(headers)
	o.Tags = optional.Tags
	o.Set(policy.KeyStorageClass, attributes.NamedStorageClass())
	o.Set(policy.KeyWebsiteRedirect, attributes[object.WebsiteRedirect])
	o.SetSSE(sse.Of(optional.DataKey))
	if attributes.Encrypted() {
		o.Set(policy.KeySSECustomerAlgorithm, object.KeyAlgorithm)
	}
}

// InheritUpload gives a part or Complete the values of its upload. An unknown upload has none;
// the operation reports that once it is authorized.
func (o *Operation) InheritUpload(ctx context.Context, objects *object.Service, t object.Target, id string) error {
	ref, err := object.ParseUploadRef(t.Bucket, t.Key, id)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	headers, optional, err := objects.UploadProperties(ctx, ref)
	o.Inherit(headers, optional)
	o.Set(policy.KeyACL, optional.UploadACL)
	o.SetCondition(optional.UploadIf)
	o.SetLock(optional.Lock, objects.Now())
	return err
}
