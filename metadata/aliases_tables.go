package metadata

import "github.com/partstore/partstore/metadata/internal/catalog"

// Tables is a set of tables that a request loads whole.
type Tables = catalog.Tables

// The members of Tables.
const (
	AllUsers    = catalog.AllUsers
	AllKeys     = catalog.AllKeys
	AllItems    = catalog.AllItems
	AllBuckets  = catalog.AllBuckets
	AllFeeds    = catalog.AllFeeds
	AllSettings = catalog.AllSettings
)
