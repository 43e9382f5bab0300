package qingstor

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// postObject stores a file from a browser's form. The credentials are in the form itself, so permissions are
// checked after its fields have been read.
func (c *call) postObject(ctx context.Context) error {
	payload, err := c.payload()
	if err != nil {
		return err
	}
	if payload.MD5 != nil {
		return object.Refuse(object.ErrInvalid, "A form upload cannot have a Content-MD5 header, because it would cover the form and not the file")
	}
	fieldsRead := c.body.LimitTime()
	f, err := readForm(c.r.Header.Get("Content-Type"), c.body, c.body.Hold)
	fieldsRead()
	if err != nil {
		return err
	}
	if err := c.authenticateForm(ctx, f); err != nil {
		return err
	}
	key, err := f.key()
	if err != nil {
		return err
	}
	header, err := f.header()
	if err != nil {
		return err
	}
	for _, name := range c.route.heeded() { // a condition can be a field or a header
		for _, value := range c.r.Header[name] {
			header.Add(name, value)
		}
	}
	if err := cmp.Or(c.checkHost(ctx), c.checkWriteConditions(header)); err != nil {
		return err
	}
	op := c.newWrite(header)
	op.SetCondition(writeCondition(header))
	if err := c.check(op, policy.CreateObject.Need(), c.bucket, key); err != nil {
		return err
	}
	attributes, err := readAttributes(header)
	if err != nil {
		return err
	}
	digest, err := parseContentMD5(header)
	if err != nil {
		return err
	}
	redirect, err := redirectTarget(f.Fields["redirect"])
	if err != nil {
		return err
	}
	ctx = c.share(ctx) // the caller is now known, and the fields are no longer needed
	draft := c.draft(key, attributes)
	draft.If = writeCondition(header)
	o, err := c.Objects.Put(ctx, draft, object.Payload{Body: f.File, Size: -1, MD5: digest})
	if err != nil {
		return err
	}
	c.tellVersion(o)
	c.w.Header().Set("ETag", quoted(o.ETag))
	if redirect == "" {
		return c.empty(http.StatusCreated)
	}
	c.w.Header().Set("Location", withQuery(redirect, "status=201&code=created&message=Object+created&request_id="+c.id))
	return c.empty(http.StatusFound)
}

// authenticateForm identifies the caller by the signature of the form's policy. Without one, the caller is the signer
// of the request, or anonymous.
func (c *call) authenticateForm(ctx context.Context, f form) error {
	if !f.signed() {
		return nil
	}
	if c.caller != nil {
		return object.Refuse(object.ErrInvalid, "Both the request and the form are signed")
	}
	id, policy, signature := f.Fields["access_key_id"], f.Fields["policy"], f.Fields["signature"]
	if id == "" || policy == "" || signature == "" {
		return object.Refuse(object.ErrInvalid, "A signed form needs access_key_id, policy and signature")
	}
	credential, ok, err := api.FindKey(ctx, c.Keys, id)
	if err != nil {
		return err
	}
	if !ok {
		return errInvalidAccessKeyID
	}
	mac, ok := parseMAC(signature)
	h := hmac.New(sha256.New, []byte(credential.Secret))
	h.Write([]byte(policy))
	if !ok || !hmac.Equal(h.Sum(nil), mac) {
		return errSignatureNotMatched
	}
	text, err := base64.StdEncoding.DecodeString(policy)
	if err != nil {
		return object.Refuse(errFormPolicyViolated, "The policy is not base64")
	}
	c.caller = &credential
	if err := f.obeys(text); err != nil {
		return err
	}
	return c.checkReach(f)
}

// checkReach checks the fields with which a signer can limit a form to one bucket and give it an expiry time.
// Without them, the form never expires and is valid for every bucket that the signer may write to. The field
// "expires" is an expiry time if it is a Unix time, as in a presigned URL. If it is a date, or the usual 0, it is
// a header of the object.
func (c *call) checkReach(f form) error {
	if bucket, given := f.Fields["bucket"]; given && bucket != c.bucket.Name {
		return object.Refuse(errFormPolicyViolated, "The form is signed for another bucket")
	}
	until, isTime := decimal[int64](f.Fields["expires"], math.MaxInt64)
	if !isTime || until == 0 {
		return nil
	}
	delete(f.Fields, "expires")
	if c.Now().Unix() > until {
		return c.expired()
	}
	return nil
}

// redirectTarget returns the URL to redirect the browser to, or "". It keeps the application's URL unchanged, and
// encodes only the characters that a header cannot contain.
func redirectTarget(s string) (string, error) {
	if s == "" {
		return "", nil
	}
	u, err := url.Parse(s)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", object.Refuse(object.ErrInvalid, "The field redirect is not an http URL")
	}
	var b strings.Builder
	for _, c := range []byte(s) {
		if c <= ' ' || c >= 0x7f {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String(), nil
}

// withQuery adds to the query of a URL, which ends where an anchor begins.
func withQuery(target, query string) string {
	target, anchor, found := strings.Cut(target, "#")
	switch {
	case !strings.Contains(target, "?"):
		target += "?"
	case !strings.HasSuffix(target, "?") && !strings.HasSuffix(target, "&"):
		target += "&"
	}
	if found {
		query += "#" + anchor
	}
	return target + query
}
