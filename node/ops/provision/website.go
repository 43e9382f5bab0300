package provision

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/ops/publish"
)

func website(w manifest.Website) setting {
	if !w.Enabled {
		return setting{}
	}
	return setting{store: func(e *edit, row *metadata.BucketDocument) error {
		if len(row.Document) == 0 {
			e.note = "anyone can download all objects in the bucket"
		}
		was, err := publish.Read(row.Document)
		if err != nil {
			return err
		}
		row.Document, err = publish.Site{Index: w.Index, Error: w.Error, SPA: w.SPA}.Encode(was.Rules)
		return err
	}}
}

// websitePolicy adds the statement of the website to a stored policy, or removes it.
func (p *bucketPlan) websitePolicy(e *edit, stored, publicAccess []byte) ([]byte, error) {
	switch {
	case p.Website == nil, e.review.require(metadata.Version8) != nil: // the website item reports the version
		return stored, nil
	case !p.Website.Enabled:
		return publish.Revoke(stored)
	}
	if err := publish.CheckPublicAccess(publicAccess); err != nil {
		return nil, err
	}
	return publish.Grant(stored, p.Name)
}
