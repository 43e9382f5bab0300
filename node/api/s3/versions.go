package s3

import (
	"context"
	"encoding/xml"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

type versionList struct {
	XMLName       xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListVersionsResult"`
	Name          string
	Prefix        string
	KeyMarker     string
	VersionMarker string `xml:"VersionIdMarker"`
	NextKey       string `xml:"NextKeyMarker,omitempty"`
	NextVersion   string `xml:"NextVersionIdMarker,omitempty"`
	MaxKeys       int
	Delimiter     string         `xml:",omitempty"`
	Truncated     bool           `xml:"IsTruncated"`
	Encoding      string         `xml:"EncodingType,omitempty"`
	Versions      []versionItem  // with the delete markers, because clients rely on their order
	Prefixes      []commonPrefix `xml:"CommonPrefixes"`
}

// versionItem is a Version element, or a DeleteMarker element without the fields about data.
type versionItem struct {
	objectItem
	VersionID    string
	IsLatest     bool
	DeleteMarker bool
}

// listVersions lists versions and delete markers by key, and newest first within a key.
func (c *call) listVersions(ctx context.Context) error {
	after, version := c.query["key-marker"], c.query["version-id-marker"]
	if after == "" && version != "" {
		return object.Refuse(signature.InvalidArgument, "A version-id marker cannot be specified without a key marker.")
	}
	q, spell, err := c.listQuery(after)
	if err != nil {
		return err
	}
	var page metadata.VersionPage
	var details []objectDetails
	if q.Limit > 0 {
		if page, details, err = c.versionPage(ctx, metadata.VersionQuery{ListQuery: q, VersionMarker: metadata.VersionID(version)}); err != nil {
			return err
		}
	}
	list := versionList{
		Name: c.bucket.Name, Prefix: spell(q.Prefix), Delimiter: spell(q.Delimiter), MaxKeys: q.Limit, Encoding: c.query["encoding-type"],
		KeyMarker: spell(after), VersionMarker: version, NextKey: spell(page.NextKey), NextVersion: string(page.NextVersion), Truncated: page.NextKey != "",
		Versions: make([]versionItem, len(page.Versions)), Prefixes: spell.prefixes(page.CommonPrefixes),
	}
	for i := range page.Versions {
		v := &page.Versions[i]
		list.Versions[i] = versionItem{c.listed(&v.Object, spell, true), string(v.Version()), v.Latest, v.DeleteMarker}
	}
	for i, d := range details {
		list.Versions[i].objectDetails = d
	}
	return c.list(&list)
}
