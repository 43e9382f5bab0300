package main

import (
	"math"
	"runtime/debug"
	"slices"
	"strings"
)

// Go's collector lets the heap double, and knows nothing of a container's limit. A reserve is left
// for what the runtime does not count: the binary, the mapped Raft log, sockets and dirty pages.
const memoryReserve = 128 << 20

// limitMemory sets the runtime's soft limit for a process that may use so many bytes, unless the
// operator has set one. math.MaxInt64 means that the memory is unknown.
func limitMemory(memory int64, environ []string) {
	if memory < math.MaxInt64 && !hasVariable(environ, "GOMEMLIMIT") {
		debug.SetMemoryLimit(memory - max(min(memoryReserve, memory/4), memory/8))
	}
}

// hasVariable reports whether an environment variable is set and not empty.
func hasVariable(environ []string, name string) bool {
	return slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, name+"=") && v != name+"=" })
}
