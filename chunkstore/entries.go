package chunkstore

import (
	"slices"
	"strings"
)

// IsOwnEntry reports whether a Disk may create a file or folder of this name in its directory.
func IsOwnEntry(name string) bool {
	return name == probeName || slices.Contains([]string{lockName, identityName, fencedName, tombstonesName, indexName, spareName, segmentsName}, strings.TrimSuffix(name, tempSuffix))
}
