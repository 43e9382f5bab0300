package bucketlog

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/partstore/partstore/internal/traffic"
)

// maxField limits each text that a client chose, in bytes before escaping. A valid key fits.
const maxField = 1024

// line formats a request with the fields of a QingStor log. The referer is always "-", and the
// URL has no query but the version, because both can contain signatures.
func line(r *traffic.Request) []byte {
	client := "-"
	if r.Client.IsValid() {
		client = r.Client.WithZone("").String()
	}
	u := url.URL{Path: "/" + r.Bucket}
	if r.Key != "" {
		u.Path += "/" + clip(r.Key)
	}
	if r.VersionID != "" {
		u.RawQuery = "version_id=" + url.QueryEscape(clip(r.VersionID))
	}
	return fmt.Appendf(nil, "%s - [%s] \"%s %s\" %d %.3f %d %d \"%s\" \"-\" %s %s %s %s\n",
		client, r.Time.UTC().Format("02/Jan/2006:15:04:05 -0700"), word(r.Method), u.RequestURI(), r.Status, r.Seconds,
		r.BytesIn, r.BytesOut, escape(r.Agent), r.Bucket, word(r.Op), word(r.User), word(r.RequestID))
}

func clip(text string) string { return text[:min(len(text), maxField)] }

// escape returns printable ASCII without quotes, so that no text can end its field or line.
func escape(text string) string {
	var b strings.Builder
	for _, c := range []byte(clip(text)) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' {
			fmt.Fprintf(&b, `\x%02X`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return cmp.Or(b.String(), "-")
}

// word is escape for a field that a space would end.
func word(text string) string { return strings.ReplaceAll(escape(text), " ", `\x20`) }
