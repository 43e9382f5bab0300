package chunkstore

import (
	"slices"
	"strings"
)

// IsOwnEntry reports whether name is the name of a file or subdirectory that a Disk may create in its directory.
func IsOwnEntry(name string) bool {
	return name == probeName || slices.Contains([]string{lockName, identityName, fencedName, tombstonesName, spareName, indexName, segmentsName}, strings.TrimSuffix(name, tempSuffix))
}
