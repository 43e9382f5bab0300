package s3

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// asks finds what a condition asks for by a key, nil for one that is not known.
func (c *policyCondition) asks(key string) func(object.Subject) (values []string) {
	kind, tag, ofTag := strings.Cut(key, "/") // a tag may be in any case, and is another then
	kind = strings.ToLower(kind)
	if says := conditionKeys[kind]; says != nil && !ofTag {
		if kind == arnKey {
			c.since = max(c.since, metadata.Version4)
		}
		return func(who object.Subject) []string {
			if value, said := says(who); said {
				return []string{value}
			}
			return nil
		}
	}
	c.since = max(c.since, metadata.Version4)
	switch {
	case signingKeys[kind] != nil && !ofTag:
		c.since = max(c.since, metadata.Version7)
		return asksSigning(signingKeys[kind])
	case kind == "s3:existingobjecttag" && tag != "":
		c.wantsTags = true
		return func(who object.Subject) []string { return valueOf(who.Tags, tag) }
	case kind == "s3:requestobjecttag" && tag != "":
		return func(who object.Subject) []string { return valueOf(givenTags(who), tag) }
	case kind == "s3:requestobjecttagkeys" && !ofTag:
		return func(who object.Subject) []string { return slices.Collect(maps.Keys(givenTags(who))) }
	}
	return nil
}

func valueOf(tags metadata.Tags, key string) []string {
	if value, ok := tags[key]; ok {
		return []string{value}
	}
	return nil
}

// givenTags are those that a request gives an object. What is wrong with them is said when
// they are to be kept.
func givenTags(who object.Subject) (tags metadata.Tags) {
	c, ok := who.Words.(*call)
	switch {
	case !ok: // the QingStor API gives none
	case c.route.action == object.WriteTags && c.r.Method == http.MethodPut:
		tags, _ = c.sentTags()
	case c.r.Header[copySource] == nil || c.r.Header.Get("X-Amz-Tagging-Directive") == "REPLACE":
		tags, _ = readTags(c.r.Header)
	}
	return tags
}

// sentTags reads the tags that the body has, once.
func (c *call) sentTags() (metadata.Tags, error) {
	if c.tags == nil {
		text, err := c.text(maxSettingBody)
		if err == nil {
			c.tags, err = readTagSet(text)
		}
		if err != nil {
			c.tags, c.badTags = metadata.Tags{}, err
		}
	}
	return c.tags, c.badTags
}
