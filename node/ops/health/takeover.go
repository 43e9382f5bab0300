package health

import "github.com/partstore/partstore/node/admin"

// awaitsFree reports whether all that is left to do is to free MinIO's files.
func awaitsFree(t admin.OpenTakeover) bool {
	return !t.NeedsAttention && (t.State == admin.TakeoverCopied || t.State == admin.TakeoverVerifying || t.State == admin.TakeoverFreeing)
}
