package fetch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// ErrInvalidSite reports a mirror source that is malformed, or that the operator has not allowed.
var ErrInvalidSite = errors.New("invalid mirror source")

// maxSite limits the URL of a mirror source, in bytes.
const maxSite = 2048

// Mirror is the setting that names where the missing objects of a bucket are fetched from.
// It is stored as JSON after metadata.SubscriptionForm.
type Mirror struct {
	Site string `json:"source_site"`
}

// activeMirror reports whether a stored setting takes effect. One from an earlier release does not.
func activeMirror(document []byte) bool {
	return len(document) > 0 && document[0] == metadata.SubscriptionForm
}

func decodeMirror(document []byte) (m Mirror, err error) {
	if err := json.Unmarshal(document[1:], &m); err != nil {
		return m, fmt.Errorf("stored mirror setting: %w", err)
	}
	return m, nil
}

// Validate checks the form of the setting.
func (m Mirror) Validate() error {
	_, err := m.base()
	return err
}

// base returns the URL that keys are appended to. It ends with a slash, so that no key can
// extend the host name or the last directory.
func (m Mirror) base() (*url.URL, error) {
	text := m.Site
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(strings.TrimSuffix(text, "/") + "/")
	if err != nil || len(m.Site) > maxSite || u.Hostname() == "" || u.User != nil || strings.ContainsAny(text, "?#") || u.Scheme != "http" && u.Scheme != "https" {
		return nil, object.Refuse(ErrInvalidSite, "source_site must be an HTTP or HTTPS URL of at most %d bytes, without credentials, query or fragment", maxSite)
	}
	return u, nil
}

// locate returns the URL of a key at the source.
func (m Mirror) locate(key string) (*url.URL, error) {
	base, err := m.base()
	if err != nil {
		return nil, err
	}
	// Unlike PathEscape, this also escapes "+", which some servers read as a space.
	path := strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(key))
	return url.Parse(base.String() + path)
}

// hasDotSegment reports whether a server might resolve a key to a path outside the source's
// directory. Some servers take a backslash for a slash, or ignore what follows a semicolon.
func hasDotSegment(key string) bool {
	segments := strings.FieldsFunc(key, func(r rune) bool { return r == '/' || r == '\\' })
	return slices.ContainsFunc(segments, func(segment string) bool {
		name, _, _ := strings.Cut(segment, ";")
		return name == "." || name == ".."
	})
}

// admit refuses a source that could never be fetched. f may be nil.
func (f *Fetcher) admit(u *url.URL) error {
	if f == nil || f.checkURL(u) != nil {
		return object.Refuse(ErrInvalidSite, "The host %.300q is not allowed as a mirror source. Ask the operator to add it to fetch_hosts.", u.Host)
	}
	if a, err := netip.ParseAddr(u.Hostname()); err == nil && !f.public(a) {
		return object.Refuse(ErrInvalidSite, "A mirror source must have a public address")
	}
	return nil
}

// SetMirror stores the mirror setting of a bucket. The source determines the content
// of new objects, so the caller must be allowed to write every key. f may be nil.
func (f *Fetcher) SetMirror(ctx context.Context, objects *object.Service, who policy.Subject, b metadata.BucketPermissions, m Mirror) error {
	base, err := m.base()
	if err != nil {
		return err
	}
	if err := f.admit(base); err != nil {
		return err
	}
	if err := objects.CheckIndirectWrites(ctx, who, b, ""); errors.Is(err, object.ErrDenied) {
		return object.Refuse(object.ErrDenied, "To set a mirror, you need s3:PutObject for every key of the bucket")
	} else if err != nil {
		return err
	}
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return objects.PutSetting(ctx, object.Setting{Bucket: b.Name, Name: metadata.SettingMirror, Document: append([]byte{metadata.SubscriptionForm}, text...)})
}
