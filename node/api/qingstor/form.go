package qingstor

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/object"
)

// form is a browser form with the fields of the QingStor API.
type form struct{ *front.Form }

func readForm(contentType string, body io.Reader, hold func(int64) error) (form, error) {
	f, err := front.ReadForm(contentType, body, hold)
	if why := front.ErrForm(""); errors.As(err, &why) {
		err = object.Refuse(errInvalidRequest, "%s", string(why))
	}
	return form{f}, err
}

// key is the object key the form asks for: ${filename} stands for the file's
// name without directories.
func (f form) key() (string, error) {
	key, given := f.Fields["key"]
	if !given {
		return "", object.Refuse(object.ErrInvalid, "The form has no field named key")
	}
	if len(key) <= maxKeyBytes && strings.Contains(key, "${filename}") {
		name, err := decodeCharset(f.FileName, f.Fields["charset"])
		if err != nil {
			return "", err
		}
		name = name[strings.LastIndexAny(name, `/\`)+1:]
		if len(name) > maxKeyBytes { // it may stand there many times
			return "", checkKey(name)
		}
		key = strings.ReplaceAll(key, "${filename}", name)
	}
	if strings.HasPrefix(key, "/") {
		return "", object.Refuse(errInvalidObjectName, "The key of a form must not begin with a slash")
	}
	return key, checkKey(key)
}

func decodeCharset(s, charset string) (decoded string, err error) {
	switch strings.ToLower(charset) {
	case "", "utf-8", "utf8":
		return s, nil
	case "gbk":
		decoded, err = simplifiedchinese.GBK.NewDecoder().String(s)
	case "big5":
		decoded, err = traditionalchinese.Big5.NewDecoder().String(s)
	default:
		return "", object.Refuse(object.ErrInvalid, "The charset must be UTF-8, GBK or Big5")
	}
	if err != nil {
		return "", object.Refuse(object.ErrInvalid, "The file name is not in the charset of the form")
	}
	return decoded, nil
}

// header converts the form's fields to the headers of an equivalent request.
func (f form) header() (http.Header, error) {
	h := http.Header{}
	for name, value := range f.Fields {
		if strings.HasPrefix(name, "x-qs-encryption-") {
			return nil, errNotImplemented
		}
		if strings.HasPrefix(name, "x-qs-checksum-") || strings.HasPrefix(name, "x-amz-checksum-") {
			return nil, object.Refuse(object.ErrInvalid, "The checksum %.100q is not supported in a form; use Content-MD5", name)
		}
		h.Set(name, value)
	}
	h.Set("Content-Md5", f.ContentMD5())
	switch given := h.Get("Content-Type"); {
	case given == "" && f.FileType != "":
		h.Set("Content-Type", f.FileType)
	case given != f.FileType:
		return nil, object.Refuse(object.ErrInvalid, "The field content-type differs from the type of the file")
	}
	return h, nil
}

// signed reports whether the form has credentials.
func (f form) signed() bool {
	_, id := f.Fields["access_key_id"]
	_, policy := f.Fields["policy"]
	_, signature := f.Fields["signature"]
	return id || policy || signature
}

// obeys compares the form with its policy. The policy is a flat JSON object with exactly the fields that precede the
// file, except the three signature fields.
func (f form) obeys(policy []byte) error {
	var allowed map[string]string
	if json.Unmarshal(policy, &allowed) != nil {
		return object.Refuse(errFormPolicyViolated, "The policy is not a flat JSON object of strings")
	}
	if !strictjson.IsUnicode(policy) {
		return object.Refuse(errFormPolicyViolated, "The policy is not valid UTF-8 text")
	}
	if name := strictjson.RepeatedField(policy, 1); name != "" {
		return object.Refuse(errFormPolicyViolated, "The policy has the field %.64q more than once", name)
	}
	lower := map[string]string{}
	for name, value := range allowed {
		lower[strings.ToLower(name)] = value
	}
	count := 0
	for name, value := range f.Fields {
		switch name {
		case "access_key_id", "policy", "signature":
			continue
		}
		if want, given := lower[name]; !given || want != value {
			return object.Refuse(errFormPolicyViolated, "The field %q does not match the policy", name)
		}
		count++
	}
	if count != len(lower) {
		return object.Refuse(errFormPolicyViolated, "The form is missing fields that the policy requires")
	}
	return nil
}
