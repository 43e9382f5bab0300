package qingstor

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

const (
	versionHeader = "X-Qs-Version-Id"
	markerHeader  = "X-Qs-Delete-Marker"

	defaultVersions = 100 // in a page
)

type versioning struct {
	Status string `json:"status"`
}

var versioningNames = map[metadata.VersioningState]string{
	metadata.Unversioned: "DISABLED", metadata.VersioningEnabled: "ENABLED", metadata.VersioningSuspended: "SUSPENDED",
}

func (c *call) getVersioning(ctx context.Context) error {
	state, err := c.Objects.Versioning(ctx, c.bucket.Name)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, versioning{versioningNames[state]})
}

func (c *call) putVersioning(ctx context.Context) error {
	text, err := c.document(maxSettingBody)
	if err != nil {
		return err
	}
	v, err := readSetting[versioning](text)
	if err != nil {
		return err
	}
	for state, name := range versioningNames {
		if name == v.Status && state != metadata.Unversioned {
			return api.Empty(c.w, http.StatusOK, c.Objects.SetVersioning(ctx, c.bucket.Name, state))
		}
	}
	return object.Refuse(errInvalidRequest, "The status must be ENABLED or SUSPENDED")
}

// version is the ID that the request names, or "" for the current version.
func (c *call) version() metadata.VersionID { return metadata.VersionID(c.query.get("version_id")) }

// checkVersion refuses an empty version_id, which must not be taken for the current version.
func (c *call) checkVersion() error {
	if c.route.params == "version_id" && c.version() == "" {
		return object.Refuse(object.ErrInvalid, "The parameter version_id is empty")
	}
	return nil
}

// tellVersion names the version that was read or written, if the bucket is versioned.
func (c *call) tellVersion(o metadata.Object) {
	if o.VersionID != "" || c.bucket.Versioning != metadata.Unversioned {
		c.w.Header().Set(versionHeader, string(o.Version()))
	}
}

// tellDeleted names the version that a delete removed, or the marker that it added.
func tellDeleted(h http.Header, d metadata.Deleted) {
	if d.VersionID != "" {
		h.Set(versionHeader, string(d.VersionID))
	}
	if d.DeleteMarker {
		h.Set(markerHeader, "true")
	}
}

// tellMarker describes a delete marker that was asked for by its ID. A current marker looks like a
// missing object, because those who may read a key may not always know its history.
func tellMarker(h http.Header, err error) {
	if marker := new(object.MarkerError); errors.As(err, &marker) && marker.ByID {
		tellDeleted(h, metadata.Deleted{VersionID: marker.VersionID, DeleteMarker: true})
		h.Set("Allow", http.MethodDelete)
	}
}

type versionList struct {
	Name                string             `json:"name"`
	Prefix              string             `json:"prefix"`
	Delimiter           string             `json:"delimiter"`
	Limit               int                `json:"limit"`
	KeyMarker           string             `json:"key_marker"`
	VersionIDMarker     metadata.VersionID `json:"version_id_marker"`
	NextKeyMarker       string             `json:"next_key_marker"`
	NextVersionIDMarker metadata.VersionID `json:"next_version_id_marker"`
	HasMore             bool               `json:"has_more"`
	Owner               listOwner          `json:"owner"`
	Keys                []versionItem      `json:"keys"`
	CommonPrefixes      []string           `json:"common_prefixes"`
}

type versionItem struct {
	Key          string             `json:"key"`
	VersionID    metadata.VersionID `json:"version_id"`
	IsLatest     bool               `json:"is_latest"`
	DeleteMarker bool               `json:"delete_marker"`
	Size         int64              `json:"size"`
	ETag         string             `json:"etag"` // without quotes, unlike in objectItem
	MimeType     string             `json:"mime_type"`
	Created      string             `json:"created"`
	Modified     string             `json:"modified"` // a string, unlike in objectItem
	Encrypted    bool               `json:"encrypted"`
	StorageClass string             `json:"storage_class"`
}

func (c *call) listVersions(ctx context.Context) error {
	q, err := readVersionQuery(c.query)
	if err != nil {
		return err
	}
	q.ListQuery = api.PlainPage(q.ListQuery)
	page, err := c.Objects.ListVersions(ctx, c.bucket.Name, q)
	if err != nil {
		return err
	}
	list := versionList{
		Name: c.bucket.Name, Prefix: q.Prefix, Delimiter: q.Delimiter, Limit: q.Limit,
		KeyMarker: q.Marker, VersionIDMarker: q.VersionMarker,
		NextKeyMarker: page.NextKey, NextVersionIDMarker: page.NextVersion, HasMore: page.NextKey != "",
		Owner:          listOwner{ID: c.bucket.Owner, Name: c.bucket.Owner},
		Keys:           make([]versionItem, len(page.Versions)),
		CommonPrefixes: append([]string{}, page.CommonPrefixes...),
	}
	for i, v := range page.Versions {
		list.Keys[i] = newVersionItem(v)
	}
	return c.json(http.StatusOK, list)
}

// readVersionQuery accepts the markers with underscores and with hyphens: QingStor documents both.
func readVersionQuery(params query) (q metadata.VersionQuery, err error) {
	q.Prefix, q.Delimiter = params.get("prefix"), params.get("delimiter")
	if q.Limit, err = params.limit(defaultVersions, maxKeys); err != nil {
		return q, err
	}
	if q.Marker, err = params.either("key_marker", "key-marker"); err != nil {
		return q, err
	}
	id, err := params.either("version_id_marker", "version-id-marker")
	switch q.VersionMarker = metadata.VersionID(id); {
	case id == "" || err != nil:
	case q.Marker == "":
		err = object.Refuse(object.ErrInvalid, "The parameter version_id_marker needs a key_marker")
	case !q.VersionMarker.Importable(): // the registry knows which IDs the bucket can have
		err = metadata.ErrInvalidVersionID
	}
	return q, err
}

// either reads a parameter that has two names.
func (q query) either(name, other string) (string, error) {
	a, b := q.get(name), q.get(other)
	if a != "" && b != "" && a != b {
		return "", object.Refuse(object.ErrInvalid, "The parameters %s and %s differ", name, other)
	}
	return cmp.Or(a, b), nil
}

func newVersionItem(v metadata.ListedVersion) versionItem {
	kept, at := object.Attributes(v.Headers), jsonTime(v.Modified)
	item := versionItem{
		Key: v.Key, VersionID: v.Version(), IsLatest: v.Latest, DeleteMarker: v.DeleteMarker,
		Size: v.Size, ETag: v.ETag, Created: at, Modified: at, Encrypted: kept.Encrypted(), StorageClass: storageClass(kept),
	}
	if !v.DeleteMarker {
		item.MimeType = kept.ContentType()
	}
	return item
}
