package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const (
	renameSource      = "X-Amz-Rename-Source"
	ifModifiedSince   = "If-Modified-Since"
	ifUnmodifiedSince = "If-Unmodified-Since"

	maxClientToken = 64
)

func (c *call) renameObject(ctx context.Context) error {
	h := c.r.Header
	key, err := c.renamedKey()
	if err := cmp.Or(err, c.checkRenameRequest()); err != nil {
		return err
	}
	if err := c.checkAmbiguousSource(ctx, key); err != nil {
		return err
	}
	from, to := object.ReadConditions(h, renameSource+"-"), object.ReadConditions(h, "")
	r := object.Rename{
		Source: object.Target{Bucket: c.bucket.Name, Key: key, Judge: c.authorizer}, Key: c.addr.key,
		GuardDestination: len(to.Match)+len(to.NoneMatch) > 0 || to.ModifiedSince+to.UnmodifiedSince != "",
		Token:            h.Get("X-Amz-Client-Token"), Parameters: fmt.Sprintf("%q %q %q", key, from, to),
	}
	r.Authorize = func(o metadata.Object) error { return c.authoriseRenamed(ctx, r.Source, o) }
	r.Check = func(source metadata.Object, destination *metadata.Object) error {
		return cmp.Or(checkConditions(from, "x-amz-rename-source-", &source), checkConditions(to, "", destination))
	}
	o, err := c.Objects.Rename(ctx, r)
	if err != nil {
		return err
	}
	c.tellNewVersion(o)
	return c.empty(http.StatusOK)
}

// renamedKey returns the key of the source. Clients send it with or without the bucket name.
func (c *call) renamedKey() (string, error) {
	name, version := cutVersion(c.r.Header.Get(renameSource))
	if version != "" {
		return "", object.Refuse(signature.InvalidRequest, "A version cannot be renamed. Copy it, then delete it.")
	}
	if decoded, err := url.PathUnescape(name); err == nil {
		name = decoded
	}
	key := strings.TrimPrefix(strings.TrimPrefix(name, "/"), c.bucket.Name+"/")
	if key == "" {
		return "", object.Refuse(signature.InvalidArgument, "The header x-amz-rename-source must name an object in this bucket: /bucket/key")
	}
	return key, checkKey(key)
}

// checkAmbiguousSource refuses the source "bucket/key" or "/key" if that whole text is also the key
// of an object: the client may mean either.
func (c *call) checkAmbiguousSource(ctx context.Context, key string) error {
	sent := c.r.Header.Get(renameSource)
	decoded, _ := url.PathUnescape(sent)
	other := object.Target{Bucket: c.bucket.Name, Key: cmp.Or(decoded, sent), Judge: c.Objects.NewJudge(ctx)}
	if other.Key == key || other.Key == "/"+c.bucket.Name+"/"+key || checkKey(other.Key) != nil {
		return nil
	}
	who := c.subject()
	who.Values = c.newOperation()
	err := other.Judge.Check(who, policy.GetObject.Need(), c.bucket, other.Key)
	if err == nil {
		_, err = c.Objects.Stat(ctx, other)
	}
	if object.IsAbsent(err) || errors.Is(err, object.ErrDenied) {
		return nil
	}
	return cmp.Or(err, object.Refuse(signature.InvalidArgument, "The source is ambiguous because a key starts with a slash or the bucket name. Send it as /bucket/key."))
}

// notForRename are the prefixes of headers that ask for a change that a rename does not make.
var notForRename = []string{metaPrefix, copySource, sse.AlgorithmHeader, "X-Amz-Tagging", "X-Amz-Storage-Class", "X-Amz-Acl", "X-Amz-Grant-", "X-Amz-Website-"}

// checkRenameRequest refuses whatever a rename would otherwise ignore.
func (c *call) checkRenameRequest() error {
	for name, values := range c.r.Header {
		value, valid := values[0], true
		switch strings.TrimPrefix(name, renameSource+"-") {
		case ifMatch, ifNoneMatch:
			valid = value != ""
		case ifModifiedSince, ifUnmodifiedSince:
			_, err := http.ParseTime(value)
			valid = err == nil
		case "X-Amz-Client-Token":
			valid = len(value) <= maxClientToken && !strings.ContainsFunc(value, func(r rune) bool { return r < '!' || r > '~' })
		}
		if !valid {
			return object.Refuse(signature.InvalidArgument, "The value of the header %s is not valid", strings.ToLower(name))
		}
		if slices.ContainsFunc(notForRename, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return object.Refuse(signature.InvalidRequest, "RenameObject does not accept the header %.100s. Use CopyObject.", strings.ToLower(name))
		}
	}
	body, err := c.text(maxSettingBody)
	if err == nil && len(body) > 0 {
		return object.Refuse(signature.InvalidRequest, "RenameObject does not accept a request body")
	}
	return err
}

// checkConditions returns a 412 unless the conditions hold for o, which is nil for a free key.
func checkConditions(conditions object.Conditions, prefix string, o *metadata.Object) error {
	switch {
	case o != nil:
		if result := conditions.Judge(*o); result != object.Hold {
			return conditionFailed(prefix + decidingHeader(conditions, result))
		}
	case len(conditions.Match) > 0:
		return conditionFailed(prefix + ifMatch)
	case conditions.ModifiedSince != "" && len(conditions.NoneMatch) == 0:
		return conditionFailed(prefix + ifModifiedSince)
	}
	return nil
}

// authoriseRename checks that the caller may read and delete the source. The permission to write
// depends on the object, so authoriseRenamed checks it later.
func (c *call) authoriseRename(ctx context.Context) error {
	key, err := c.renamedKey()
	if err != nil {
		return cmp.Or(c.check(c, c.need(), c.bucket, c.addr.key), err)
	}
	if _, err := c.authoriseSource(ctx, object.Target{Bucket: c.bucket.Name, Key: key}); err != nil {
		return err
	}
	op := c.newOperation()
	op.Set(policy.KeyIfMatch, object.Unquote(c.r.Header.Get(renameSource+"-"+ifMatch)))
	return c.check(op, policy.DeleteObject.Need(), c.bucket, key)
}

// authoriseRenamed checks the write of o, with its tags, storage class and encryption, to the new key.
func (c *call) authoriseRenamed(ctx context.Context, source object.Target, o metadata.Object) error {
	op, err := c.parseOperation()
	if err != nil {
		return err
	}
	op.SetCreates(true)
	op.SetSource(source)
	op.SetDirective("")
	op.Inherit(o.Headers, o.Optional)
	need := c.need()
	if len(o.Tags) > 0 {
		if _, err := c.authoriseSource(ctx, source, policy.S3GetObjectTagging); err != nil {
			return err
		}
		need = need.UnlessDenied(policy.S3PutObjectTagging)
	}
	return c.check(op, need, c.bucket, c.addr.key)
}
