package s3

import (
	"bytes"
	"encoding/xml"
	"net/http"
	"strconv"
	"sync"

	"github.com/partstore/partstore/node/api"
)

// Object listings are encoded directly, because encoding/xml would take half of their time. The
// struct tags still define the format, and a test checks that both give the same bytes.

// listing is a response that encodes itself.
type listing interface{ encode(*xmlBuffer) }

// maxPooledListing bounds the buffers that are reused. A full page with short keys takes 300 KiB.
const maxPooledListing = 1 << 20

var listingBuffers = sync.Pool{New: func() any { return new(xmlBuffer) }}

// list responds with a listing.
func (c *call) list(l listing) error {
	b := listingBuffers.Get().(*xmlBuffer)
	b.Reset()
	b.WriteString(xml.Header)
	l.encode(b)
	err := api.HoldResponse(c.r, c.body.Body, b.Cap())
	if err == nil {
		err = api.Document(c.w, http.StatusOK, "application/xml", b.Bytes())
	}
	if b.Cap() <= maxPooledListing {
		listingBuffers.Put(b)
	}
	return err
}

func (l *objectList) encode(b *xmlBuffer) {
	b.WriteString(`<ListBucketResult xmlns="` + namespace + `">`)
	b.text("Name", l.Name)
	b.text("Prefix", l.Prefix)
	if l.Marker != nil {
		b.text("Marker", *l.Marker)
	}
	b.optional("NextMarker", l.Next)
	if l.KeyCount != nil {
		b.number("KeyCount", int64(*l.KeyCount))
	}
	b.number("MaxKeys", int64(l.MaxKeys))
	b.optional("Delimiter", l.Delimiter)
	b.text("IsTruncated", strconv.FormatBool(l.Truncated))
	if l.Token != nil {
		b.text("ContinuationToken", *l.Token)
	}
	b.optional("NextContinuationToken", l.NextToken)
	b.optional("StartAfter", l.After)
	b.optional("EncodingType", l.Encoding)
	for i := range l.Contents {
		b.WriteString("<Contents>")
		l.Contents[i].encode(b)
		b.WriteString("</Contents>")
	}
	b.prefixes(l.Prefixes)
	b.WriteString("</ListBucketResult>")
}

func (l *versionList) encode(b *xmlBuffer) {
	b.WriteString(`<ListVersionsResult xmlns="` + namespace + `">`)
	b.text("Name", l.Name)
	b.text("Prefix", l.Prefix)
	b.text("KeyMarker", l.KeyMarker)
	b.text("VersionIdMarker", l.VersionMarker)
	b.optional("NextKeyMarker", l.NextKey)
	b.optional("NextVersionIdMarker", l.NextVersion)
	b.number("MaxKeys", int64(l.MaxKeys))
	b.optional("Delimiter", l.Delimiter)
	b.text("IsTruncated", strconv.FormatBool(l.Truncated))
	b.optional("EncodingType", l.Encoding)
	for i := range l.Versions {
		l.Versions[i].encode(b)
	}
	b.prefixes(l.Prefixes)
	b.WriteString("</ListVersionsResult>")
}

func (v *versionItem) encode(b *xmlBuffer) {
	open, end := "<Version>", "</Version>"
	if v.DeleteMarker {
		open, end = "<DeleteMarker>", "</DeleteMarker>"
	}
	b.WriteString(open)
	b.text("Key", v.Key)
	b.text("VersionId", v.VersionID)
	b.text("IsLatest", strconv.FormatBool(v.IsLatest))
	b.text("LastModified", v.LastModified)
	if !v.DeleteMarker {
		v.encodeData(b)
	}
	b.owner(v.Owner)
	if !v.DeleteMarker {
		b.details(v.objectDetails)
	}
	b.WriteString(end)
}

func (o *objectItem) encode(b *xmlBuffer) {
	b.text("Key", o.Key)
	b.text("LastModified", o.LastModified)
	o.encodeData(b)
	b.owner(o.Owner)
	b.details(o.objectDetails)
}

// encodeData writes the elements that a delete marker lacks.
func (o *objectItem) encodeData(b *xmlBuffer) {
	b.text("ETag", o.ETag)
	b.number("Size", o.Size)
	b.text("StorageClass", o.StorageClass)
	b.optional("ChecksumAlgorithm", o.ChecksumAlgorithm)
	b.optional("ChecksumType", o.ChecksumType)
}

// xmlBuffer collects XML elements.
type xmlBuffer struct{ bytes.Buffer }

func (b *xmlBuffer) owner(u *user) {
	if u != nil {
		b.WriteString("<Owner>")
		b.text("ID", u.ID)
		b.text("DisplayName", u.DisplayName)
		b.WriteString("</Owner>")
	}
}

func (b *xmlBuffer) details(d objectDetails) {
	if len(d.UserMetadata) > 0 {
		b.WriteString("<UserMetadata>")
		for _, h := range d.UserMetadata {
			b.text(h.Name, h.Value)
		}
		b.WriteString("</UserMetadata>")
	}
	b.optional("UserTags", d.UserTags)
}

func (b *xmlBuffer) prefixes(all []commonPrefix) {
	for _, p := range all {
		b.WriteString("<CommonPrefixes>")
		b.text("Prefix", p.Prefix)
		b.WriteString("</CommonPrefixes>")
	}
}

func (b *xmlBuffer) optional(name, value string) {
	if value != "" {
		b.text(name, value)
	}
}

func (b *xmlBuffer) number(name string, n int64) {
	b.Write(appendTag(strconv.AppendInt(appendTag(b.AvailableBuffer(), "<", name), n, 10), "</", name))
}

func (b *xmlBuffer) text(name, value string) {
	b.Write(appendTag(appendEscaped(appendTag(b.AvailableBuffer(), "<", name), value), "</", name))
}

func appendTag(b []byte, open, name string) []byte {
	return append(append(append(b, open...), name...), '>')
}

// plainXML has the bytes that are never escaped.
var plainXML = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = c != '"' && c != '\'' && c != '&' && c != '<' && c != '>'
	}
	return plain
}()

// appendEscaped handles plain ASCII and the quotes of ETags, and leaves the rest to encoding/xml.
func appendEscaped(b []byte, s string) []byte {
	from := 0
	for i := range len(s) {
		if plainXML[s[i]] {
			continue
		}
		b = append(b, s[from:i]...)
		if s[i] != '"' {
			rest := bytes.NewBuffer(b)
			_ = xml.EscapeText(rest, []byte(s[i:])) // a Buffer returns no error
			return rest.Bytes()
		}
		b, from = append(b, "&#34;"...), i+1
	}
	return append(b, s[from:]...)
}
