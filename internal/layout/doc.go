// Package layout defines the values that all other packages share: identifiers, erasure coding schemes, placement
// groups and the layout of a part. It also computes where new parts go, which slots should move to which drives,
// and forecasts of capacity and time. It does no I/O and imports no other package of the project. Only NewUploadID
// reads the clock.
//
// A part, the bytes of one PUT, is a matrix: rows are stripes, columns are chunks and cells are shards. A stripe
// holds up to Scheme.Data × BlockSize bytes of payload, and a shard is one block of its chunk.
//
// A placement group is an ordered list of drives, and each position in the list is a slot. Each chunk of a part is
// stored in a different slot of one group. Type and field names call a drive a "store".
package layout
