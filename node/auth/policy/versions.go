package policy

import "github.com/partstore/partstore/metadata"

// versionForms are the actions that replace others in a request that names a version.
var versionForms = map[S3Action]S3Action{
	S3GetObject:           S3GetObjectVersion,
	S3GetObjectAttributes: S3GetObjectVersionAttributes,
	S3DeleteObject:        S3DeleteObjectVersion,
	S3GetObjectAcl:        S3GetObjectVersionAcl,
	S3PutObjectAcl:        S3PutObjectVersionAcl,
	S3GetObjectTagging:    S3GetObjectVersionTagging,
	S3PutObjectTagging:    S3PutObjectVersionTagging,
	S3DeleteObjectTagging: S3DeleteObjectVersionTagging,
}

// historyActions can read, change or delete noncurrent versions.
var historyActions = func() S3Actions {
	all := S3(S3ListBucketVersions)
	for _, form := range versionForms {
		all = all.With(form)
	}
	return all
}()

// HasVersionForm reports whether a request with a version ID needs another action instead.
func HasVersionForm(a S3Action) bool {
	_, ok := versionForms[a]
	return ok
}

// ForVersion adapts a need to a request with a version ID, which may be empty. Every ID counts,
// also "null" and that of the current version.
func (n Need) ForVersion(id metadata.VersionID) Need {
	if id != "" {
		n.Version, n.All, n.Any, n.NotDenied = id, n.All.forVersion(), n.Any.forVersion(), n.NotDenied.forVersion()
	}
	return n
}

func (s S3Actions) forVersion() S3Actions {
	for plain, form := range versionForms {
		if s.Has(plain) {
			s = s.without(only(plain)).With(form)
		}
	}
	return s
}

// ReachesHistory reports whether a request may touch noncurrent versions in a bucket. ACLs and
// QingStor policies cannot tell those from current ones, so they never allow such a request.
func (n Need) ReachesHistory(b metadata.Bucket) bool {
	return b.Versioning != metadata.Unversioned && n.All.overlaps(historyActions)
}
