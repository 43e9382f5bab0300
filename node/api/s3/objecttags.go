package s3

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const maxObjectTags = 10

// keptTags returns tags in the form that is stored with an object. The result is not nil.
func keptTags(tags []tag) (metadata.Tags, error) {
	kept := metadata.Tags{}
	for _, t := range tags {
		kept[t.Key] = t.Value
	}
	return kept, checkTags(tags, maxObjectTags)
}

// readTags reads the tags that come with an object: a query, or the document that browsers'
// forms have. An empty header has none.
func readTags(h http.Header) (metadata.Tags, error) {
	text := h.Get("X-Amz-Tagging")
	if strings.HasPrefix(text, "<") {
		return readTagSet([]byte(text))
	}
	form, err := url.ParseQuery(text)
	if err != nil {
		return nil, object.Refuse(signature.InvalidArgument, "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without tag name duplicates.")
	}
	var tags []tag
	for _, key := range slices.Sorted(maps.Keys(form)) {
		for _, value := range form[key] {
			tags = append(tags, tag{key, value})
		}
	}
	return keptTags(tags)
}

func readTagSet(text []byte) (metadata.Tags, error) {
	var wanted tagging
	if err := parseStrictXML(text, maxSettingElements, &wanted); err != nil {
		return nil, err
	}
	return keptTags(wanted.Tags)
}

func (c *call) getObjectTags(ctx context.Context) error {
	o, err := c.Objects.Stat(ctx, c.target())
	if err != nil {
		return err
	}
	c.tellVersion(o)
	answer := tagging{Space: namespace}
	for _, key := range slices.Sorted(maps.Keys(o.Tags)) {
		answer.Tags = append(answer.Tags, tag{key, o.Tags[key]})
	}
	return c.xml(answer)
}

func (c *call) putObjectTags(ctx context.Context) error {
	tags, err := c.sentTags()
	if err != nil {
		return err
	}
	return c.setTags(ctx, tags, http.StatusOK)
}

func (c *call) deleteObjectTags(ctx context.Context) error {
	return c.setTags(ctx, nil, http.StatusNoContent)
}

func (c *call) setTags(ctx context.Context, tags metadata.Tags, status int) error {
	o, err := c.Objects.PutTags(ctx, c.target(), tags)
	if err != nil {
		return err
	}
	c.tellVersion(o)
	return c.empty(status)
}
