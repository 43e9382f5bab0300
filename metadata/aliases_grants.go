package metadata

import "github.com/partstore/partstore/metadata/internal/catalog/objects"

// GrantDocument is a bucket's policy or ACL.
type GrantDocument = objects.GrantDocument
