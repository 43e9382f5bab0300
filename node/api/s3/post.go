package s3

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

type postResult struct {
	XMLName  xml.Name `xml:"PostResponse"`
	Location string
	Bucket   string
	Key      string
	ETag     string
}

// postObject stores a file from a browser form. The form holds the credentials, the key and the headers; the rest works
// like a PUT.
func (c *call) postObject(ctx context.Context) error {
	if c.caller != nil {
		return object.Refuse(signature.InvalidRequest, "A form upload must be signed in its fields, not in a header or the URL")
	}
	if name, _, err := readChecksum(c.r.Header, c.body.form); err != nil || name != "" || c.r.Header["Content-Md5"] != nil {
		return object.Refuse(signature.InvalidRequest, "A form upload cannot have a checksum header. Send the checksum of the file as a form field.")
	}
	fieldsRead := c.body.LimitTime()
	f, err := front.ReadForm(c.r.Header.Get("Content-Type"), c.body.Body, c.body.Hold)
	fieldsRead()
	if why := front.ErrForm(""); errors.As(err, &why) {
		return object.Refuse(errMalformedPOST, "%s", string(why))
	}
	if err != nil {
		return err
	}
	if err := checkFormExtensions(f); err != nil {
		return err
	}
	key, err := formKey(f)
	if err != nil {
		return err
	}
	f.Fields["key"], f.Fields["bucket"] = key, c.bucket.Name
	if err := c.authenticateForm(ctx, f); err != nil {
		return err
	}
	c.r = c.r.WithContext(ctx)
	if err := checkFormHeaders(f); err != nil {
		return err
	}
	c.r.Header = formHeader(c.r.Header, f)
	target := c.TrustedProxies.Scheme(c.r) + "://" + c.r.Host + strings.TrimSuffix(c.addr.path, "/") + "/" + encodedKey.Replace(url.QueryEscape(key))
	c.addr.level, c.addr.key = objectLevel, key
	c.body.form, c.body.file = signature.Body{}, f.File
	if c.body.form.SHA256, err = formSHA256(f); err != nil {
		return err
	}
	if err := api.InOrder(ctx, c.checkHost, c.authorise); err != nil {
		return err
	}
	ctx = c.share(ctx) // the caller is now known, and the fields are no longer needed
	if err := c.checkHeaders(); err != nil {
		return err
	}
	if err := c.storeObject(ctx); err != nil {
		return err
	}
	return c.answerForm(f.Fields, postResult{Location: target, Bucket: c.bucket.Name, Key: key, ETag: c.w.Header().Get("ETag")})
}

// formKey is the object key that a form asks for: ${filename} stands for the file's name
// without directories.
func formKey(f *front.Form) (string, error) {
	key, given := f.Fields["key"]
	if !given {
		return "", object.Refuse(signature.InvalidArgument, "Bucket POST must contain a field named 'key'.  If it is specified, please check the order of the fields.")
	}
	name := f.FileName[strings.LastIndexAny(f.FileName, `/\`)+1:]
	if strings.Count(key, "${filename}")*len(name) > maxKeyBytes {
		return "", errKeyTooLong
	}
	key = strings.ReplaceAll(key, "${filename}", name)
	return key, checkKey(key)
}

// authenticateForm identifies the caller by the signature of the form's policy. A form without one is anonymous.
func (c *call) authenticateForm(ctx context.Context, f *front.Form) error {
	for _, pair := range [][2]string{{"x-amz-credential", "x-amz-signature"}, {"awsaccesskeyid", "signature"}} {
		if (f.Fields[pair[0]] == "") != (f.Fields[pair[1]] == "") {
			return object.Refuse(signature.InvalidArgument, "A signed form needs both fields '%s' and '%s', before the file.", pair[0], pair[1])
		}
	}
	var credential iam.Credential
	token := f.Fields["x-amz-security-token"]
	id, err := c.verifier.VerifyForm(func(name string) string { return f.Fields[name] }, func(id string) (secret string, ok bool, err error) {
		credential, ok, err = c.credential(ctx, id, token)
		return credential.Secret, ok, err
	})
	if err != nil {
		return c.doubtClock(err)
	}
	if id == "" {
		if f.Fields["policy"] != "" {
			return object.Refuse(signature.InvalidArgument, "The policy of the form is not signed")
		}
		if token != "" {
			return errUnsignedToken
		}
		return nil
	}
	p, err := readFormPolicy(f.Fields["policy"])
	if err != nil {
		return err
	}
	if c.Now().After(p.expiration) {
		return c.doubtClock(&signature.Error{Code: signature.AccessDenied, Message: "Invalid according to Policy: Policy expired.", Clock: true})
	}
	if err := p.check(f.Fields); err != nil {
		return err
	}
	f.File = p.bound(f.File)
	c.caller, c.signing = &credential, newSigning(f.Fields["awsaccesskeyid"] != "", "POST", f.Fields["x-amz-date"])
	return nil
}

// formHeader converts the fields of a form to the headers of an equivalent PUT.
func formHeader(of http.Header, f *front.Form) http.Header {
	h := of.Clone()
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		return strings.HasPrefix(name, "X-Amz-") || name == "Content-Md5" || s3header.IsStored(name)
	})
	for name, value := range f.Fields {
		if header := headerOfField(name); header != "" {
			h.Set(header, value)
		}
	}
	if digest := f.ContentMD5(); digest != "" {
		h.Set("Content-Md5", digest)
	}
	return h
}

// headerOfField is the lower-case header that a form field stands for, "" for none.
func headerOfField(name string) string {
	switch {
	case name == "acl", name == "tagging":
		return "x-amz-" + name
	case strings.HasPrefix(name, "x-amz-") && !slices.Contains(ofSignature, http.CanonicalHeaderKey(name)), s3header.IsStored(name):
		return name
	}
	return ""
}

// checkFormHeaders refuses fields that a PUT could not have sent as headers.
func checkFormHeaders(f *front.Form) error {
	for name, value := range f.Fields {
		header := headerOfField(name)
		switch other, given := f.Fields[header]; {
		case header == "":
		case given && other != value:
			return object.Refuse(signature.InvalidArgument, "The form gives two different values for %s", header)
		case !headerName(name), !api.IsHeaderValue(value) && name != "tagging": // an XML document, which may have several lines
			return object.Refuse(signature.InvalidArgument, "The form field %.100q is not a valid HTTP header", name)
		}
	}
	return nil
}

// formSHA256 is the hash that a form gives for its file, nil if it gives none.
func formSHA256(f *front.Form) (*[sha256.Size]byte, error) {
	text := f.Fields["x-amz-content-sha256"]
	if text == "" || text == signature.UnsignedPayload {
		return nil, nil
	}
	hash, err := hex.DecodeString(text)
	if err != nil || len(hash) != sha256.Size {
		return nil, object.Refuse(signature.InvalidArgument, "The form field x-amz-content-sha256 must be the SHA-256 of the file in hexadecimal")
	}
	return (*[sha256.Size]byte)(hash), nil
}

// answerForm sends the redirect that the form requests, or describes the new object.
func (c *call) answerForm(fields map[string]string, made postResult) error {
	h := c.w.Header()
	if to, err := url.Parse(fields["success_action_redirect"]); err == nil && to.Host != "" && (to.Scheme == "http" || to.Scheme == "https") {
		more := url.Values{"bucket": {made.Bucket}, "key": {made.Key}, "etag": {made.ETag}}.Encode()
		to.RawQuery = strings.TrimPrefix(to.RawQuery+"&"+more, "&")
		h.Set("Location", to.String())
		return c.empty(http.StatusSeeOther)
	}
	h.Set("Location", made.Location)
	switch fields["success_action_status"] {
	case "200":
		return c.empty(http.StatusOK)
	case "201":
		return writeXML(c.w, http.StatusCreated, made)
	}
	return c.empty(http.StatusNoContent)
}
