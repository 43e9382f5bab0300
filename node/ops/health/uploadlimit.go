package health

import "github.com/partstore/partstore/node/admin"

// slowLinks returns the limit that names the slow links, or the zero value.
func slowLinks(s *admin.Status) admin.UploadLimit {
	for _, l := range s.UploadLimits {
		if l.Kind == admin.LimitLink && l.Slow {
			return l
		}
	}
	return admin.UploadLimit{}
}
