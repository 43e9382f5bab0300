package signature

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// subResources are the parameters that version 2 signs.
var subResources = map[string]bool{
	"acl": true, "cors": true, "delete": true, "lifecycle": true, "location": true, "logging": true,
	"notification": true, "object-lock": true, "partNumber": true, "policy": true, "replication": true,
	"requestPayment": true, "restore": true, "select": true, "select-type": true, "tagging": true,
	"torrent": true, "uploadId": true, "uploads": true, "versionId": true, "versioning": true,
	"versions": true, "website": true,
	"response-cache-control": true, "response-content-disposition": true,
	"response-content-encoding": true, "response-content-language": true,
	"response-content-type": true, "response-expires": true,
}

// newerSubResources are signed by some clients of version 2, and not by others.
var newerSubResources = map[string]bool{
	"accelerate": true, "analytics": true, "attributes": true, "encryption": true, "intelligent-tiering": true,
	"inventory": true, "legal-hold": true, "metrics": true, "ownershipControls": true, "policyStatus": true,
	"publicAccessBlock": true, "retention": true,
}

// prefix2 begins an Authorization header of version 2.
const prefix2 = "AWS "

var errVersion2 = refuse(InvalidRequest, "Signature Version 2 is turned off on this server. Please use AWS4-HMAC-SHA256.")

// header2 verifies an Authorization header of version 2: "AWS AccessKeyID:Signature".
func (v *Verifier) header2(authorization string, s signable, bucket string, secret Secret) (Signed, error) {
	if v.RefuseVersion2 {
		return Signed{}, errVersion2
	}
	text := strings.TrimSpace(strings.TrimPrefix(authorization, prefix2))
	colon := strings.LastIndexByte(text, ':')
	if colon <= 0 || colon == len(text)-1 {
		return Signed{}, refuse(InvalidArgument, "AWS authorization header is invalid. Expected AwsAccessKeyId:signature")
	}
	dates := []string{s.r.Header.Get("Date")}
	if amzDate := s.r.Header["X-Amz-Date"]; amzDate != nil {
		if amzDate[0] == "" {
			return Signed{}, errNoDate
		}
		// x-amz-date is signed among the x-amz- headers. The line for Date should then be
		// empty, but some clients fill it in.
		dates = slices.Compact([]string{"", dates[0]})
	}
	at, err := headerTime(s.r.Header)
	if err == nil {
		err = v.checkSkew(at)
	}
	if err == nil {
		err = s.checkToken()
	}
	if err != nil {
		return Signed{}, err
	}
	// Only in a presigned URL do parameters stand for headers.
	s.query = slices.DeleteFunc(s.query, func(p param) bool { return !subResources[p.name] && !newerSubResources[p.name] })
	return s.verify2(text[:colon], text[colon+1:], dates, bucket, secret)
}

// presigned2 verifies a URL of version 2, as boto3 still makes them.
func (v *Verifier) presigned2(s signable, bucket string, secret Secret) (Signed, error) {
	if v.RefuseVersion2 {
		return Signed{}, errVersion2
	}
	id, expires, signature := s.query.get("AWSAccessKeyId"), s.query.get("Expires"), s.query.get("Signature")
	if id == "" || expires == "" || signature == "" {
		return Signed{}, refuse(AccessDenied, "Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters")
	}
	seconds, ok := parseSeconds(expires)
	if !ok {
		return Signed{}, refuse(AccessDenied, "Invalid date (should be seconds since epoch): %s", expires)
	}
	if now := v.now(); now.Unix() > seconds {
		return Signed{}, expired(now, time.Unix(seconds, 0))
	}
	return s.verify2(id, signature, []string{expires}, bucket, secret)
}

// verify2 checks a signature of version 2 whose time is valid. The string to sign may
// have any of the dates.
func (s *signable) verify2(id, signature string, dates []string, bucket string, secret Secret) (Signed, error) {
	word, err := lookUp(secret, id)
	if err != nil {
		return Signed{}, err
	}
	if bucket != "" {
		bucket = "/" + bucket
	}
	other := s.path + "/" // boto3 signs the path of a bucket so, and sends it without
	if bucket != "" || strings.Count(s.path, "/") > 1 {
		other = encode(s.path, "/")
	}
	resources, ok := s.resources2(nil)
	lists := []string{resources}
	if slices.ContainsFunc(s.query, func(p param) bool { return newerSubResources[p.name] }) {
		all, safe := s.resources2(newerSubResources)
		lists, ok = append(lists, all), ok && safe
	}
	var head string
	signed := false
	for _, date := range slices.Backward(dates) { // the first is left in head, for the error
		var safe bool
		head, safe = s.head2(date)
		signed = signed || safe && slices.ContainsFunc(lists, func(list string) bool {
			return signedBy2(word, signature, head, bucket, s.path, list) || signedBy2(word, signature, head, bucket, other, list)
		})
	}
	if !ok || !signed {
		return Signed{}, mismatch(head + bucket + s.path + resources)
	}
	body, err := readBody(s.r.Header.Get(contentHeader), nil)
	if err != nil {
		return Signed{}, err
	}
	return Signed{AccessKeyID: id, Body: body}, s.checkToken()
}

// signedBy2 reports whether that is the signature of a text in pieces.
func signedBy2(secret, signature string, text ...string) bool {
	return hmac.Equal([]byte(sign2(secret, text...)), []byte(signature))
}

func sign2(secret string, text ...string) string {
	h := hmac.New(sha1.New, []byte(secret))
	for _, piece := range text {
		io.WriteString(h, piece)
	}
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

// head2 is the string to sign before the path. Its values are not encoded, so it is not
// ok if one of them could pass for something else.
func (s *signable) head2(date string) (head string, ok bool) {
	ok = true
	value := func(name string) string {
		if value := s.r.Header.Get(name); value != "" {
			return value
		}
		return s.query.get(strings.ToLower(name))
	}
	head = s.r.Method + "\n" + value("Content-Md5") + "\n" + value("Content-Type") + "\n" + date + "\n"
	lines := s.amzLines()
	for _, line := range lines {
		ok = ok && strings.Count(line, "\n") == 1
	}
	return head + strings.Join(lines, ""), ok
}

// resources2 is the string to sign after the path: the sub-resources, including the extra
// ones. It is not ok if a value could pass for something else.
func (s *signable) resources2(extra map[string]bool) (resources string, ok bool) {
	ok = true
	var list strings.Builder
	for _, p := range s.query {
		if !subResources[p.name] && !extra[p.name] {
			continue
		}
		value := decode(p.value)
		ok = ok && !swallows(value)
		list.WriteByte("?&"[min(list.Len(), 1)])
		list.WriteString(p.name)
		if value != "" {
			list.WriteByte('=')
			list.WriteString(value)
		}
	}
	return list.String(), ok
}

// swallows reports whether another sub-resource seems to follow inside a value: a signature for two parameters would
// also be valid for the merged one.
func swallows(value string) bool {
	first := true
	for text := range strings.SplitSeq(value, "&") {
		if name, _, _ := strings.Cut(text, "="); !first && subResources[name] {
			return true
		}
		first = false
	}
	return false
}

// amzLines is the x-amz- headers, sorted, and the parameters that stand for one.
func (s *signable) amzLines() []string {
	var lines []string
	for name, values := range s.r.Header {
		if strings.HasPrefix(name, "X-Amz-") {
			lines = append(lines, strings.ToLower(name)+":"+strings.Join(values, ",")+"\n")
		}
	}
	for _, p := range s.query {
		if name := strings.ToLower(p.name); strings.HasPrefix(name, "x-amz-") && s.r.Header[http.CanonicalHeaderKey(name)] == nil {
			lines = append(lines, name+":"+decode(p.value)+"\n")
		}
	}
	slices.SortFunc(lines, func(a, b string) int {
		return strings.Compare(a[:strings.IndexByte(a, ':')], b[:strings.IndexByte(b, ':')])
	})
	return lines
}

// Version2Signs reports whether a version 2 signature covers a query parameter.
func Version2Signs(parameter string) bool { return subResources[parameter] }
