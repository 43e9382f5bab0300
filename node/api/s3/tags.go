package s3

import (
	"context"
	"encoding/xml"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// Bounds of tags, in characters.
const (
	maxBucketTags = 50
	maxTagKey     = 128
	maxTagValue   = 256
)

type tagging struct {
	XMLName xml.Name `xml:"Tagging"`
	Space   string   `xml:"xmlns,attr,omitempty"`
	Tags    []tag    `xml:"TagSet>Tag"`
}

type tag struct{ Key, Value string }

// checkTags refuses tags that are too many, too long, or have duplicate keys.
func checkTags(tags []tag, most int) error {
	if len(tags) > most {
		return object.Refuse(errInvalidTag, "At most %d tags are allowed", most)
	}
	keys := map[string]bool{}
	for _, t := range tags {
		switch {
		case t.Key == "" || !tagText(t.Key, maxTagKey):
			return object.Refuse(errInvalidTag, "The TagKey you have provided is invalid")
		case !tagText(t.Value, maxTagValue):
			return object.Refuse(errInvalidTag, "The TagValue you have provided is invalid")
		case keys[t.Key]:
			return object.Refuse(errInvalidTag, "Cannot provide multiple Tags with the same key")
		case strings.HasPrefix(strings.ToLower(t.Key), "aws:"):
			return object.Refuse(errInvalidTag, "System tags cannot be added/updated by requester")
		}
		keys[t.Key] = true
	}
	return nil
}

// tagText reports whether a text is within the length limit and has only characters that tags allow.
func tagText(s string, most int) bool {
	return utf8.ValidString(s) && utf8.RuneCountInString(s) <= most && !strings.ContainsFunc(s, func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.N, unicode.Z) && !strings.ContainsRune("+-=._:/@", r)
	})
}

func (c *call) getBucketTags(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	d := tagging{Space: namespace}
	if err := readKept(document, &d); err != nil {
		return err
	}
	return c.xml(d)
}

func (c *call) putBucketTags(ctx context.Context) error {
	var d tagging
	if err := c.readXML(&d); err != nil {
		return err
	}
	if err := checkTags(d.Tags, maxBucketTags); err != nil {
		return err
	}
	return api.Empty(c.w, http.StatusOK, c.keepTags(ctx, c.bucket.Name, d.Tags))
}

func (c *call) keepTags(ctx context.Context, bucket string, tags []tag) error {
	document, err := xml.Marshal(tagging{Tags: tags})
	if err != nil {
		return err
	}
	return c.Objects.PutSetting(ctx, object.Setting{Bucket: bucket, Name: metadata.SettingTags, Document: marked(document)})
}
