package manifest

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// Website says how a bucket is served as a website. The zero value unpublishes it.
type Website struct {
	Enabled      bool
	Index, Error string // "" if omitted
	SPA          bool
}

func (v value) website() (w Website) {
	if v.node.Kind == yaml.MappingNode {
		w.Enabled = true
		v.read(fields{"index": into(&w.Index, value.text), "error": into(&w.Error, value.text), "spa": into(&w.SPA, value.boolean)})
		return w
	}
	text := v.text()
	enabled, err := units.ParseBool(text)
	if err != nil && text != "" && !isNone(text) {
		v.fail("expected true, false or the documents, such as {index: index.html, error: 404.html}")
	}
	return Website{Enabled: enabled}
}

// checkWebsite refuses a website that would publish more than public_read says.
func (v value) checkWebsite(b Bucket) {
	if b.Website != nil && b.Website.Enabled && b.PublicRead != nil && !slices.Contains(*b.PublicRead, "") {
		v.fail("website makes all objects public, which contradicts public_read; remove one of them")
	}
}
