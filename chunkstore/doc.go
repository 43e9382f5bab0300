// Package chunkstore stores chunks behind the Store interface: on a drive (Disk), in memory
// (Memory) or, through package node/peer, on another node.
//
// Chunks are immutable. Writer.Commit returns only when the chunk would survive a power loss. If Commit was
// never called, the chunk is gone when the store is reopened. A crash during Commit can leave a chunk that is
// complete but not synced. A writable store syncs such chunks when it opens, so a chunk that a read or a listing
// returns is durable too. Every read verifies the checksum of each block, so it returns the correct bytes or an
// error that wraps ErrCorrupt, never a premature EOF.
//
// The first failed sync fences a Disk: it refuses writes, even after a restart, and
// continues to serve reads. fence.go explains why, and unfence.go how a fence is lifted.
//
// The package does not depend on uploads or parts. It stores an opaque label with each chunk.
// A store is what the manual calls a drive. The rest of this comment specifies the on-disk
// format; DESIGN.md gives the reasons for it.
//
// Chunks are appended to files called segments. Each chunk has one record, which holds its last blocks and its
// metadata. Any earlier blocks are stored in groups of eight, called pieces. A footer lists the records of a
// segment, and a tombstone marks a record as deleted. An open store keeps an index of all its chunks in memory.
//
// # Directory of a store, format 2
//
//	lock                      held while a process has the store open
//	store                     identity file
//	fenced                    only in a fenced store: the reason, as text
//	segments/NNNNNNNN.segment chunks; NNNNNNNN is the segment's number in hexadecimal
//	tombstones                the list of deleted records
//	spare                     only on Btrfs and ZFS: random bytes, deleted when space runs out
//	index                     a saved copy of the index, to speed up opening; may be deleted
//
// # Identity file, format 2
//
//	offset  size  field
//	0       4     magic "PSST"
//	4       1     format version
//	5       3     zero
//	8       16    store ID
//	24      16    cluster ID
//	40      20    zero
//	60      4     CRC-32C of bytes 0-59
//
// A store with a damaged identity file does not open (ErrBadStore) until RestoreIdentity
// rewrites the file from the segment headers. Format 1, which had one file per chunk, is refused.
// The function Relabel can change the cluster ID. The store ID never changes.
//
// # Segment, format 2
//
// A unit is 4,096 bytes. Everything in a segment begins at a unit boundary.
//
//	+----------------+--------+--------+-------+--------+-   -+--------+
//	| segment header | record | record | piece | record | ... | footer |
//	+----------------+--------+--------+-------+--------+-   -+--------+
//
//	segment  offset  size  field
//	header   0       4     magic "PSSG"
//	         4       1     format version
//	         5       3     zero
//	         8       4     number
//	         12      4     zero
//	         16      8     salt, random
//	         24      16    store ID
//	         40      20    zero
//	         60      4     CRC-32C of bytes 0-59
//
// The segment header is stored twice: at the start and at the end of the first unit.
//
// # Chunk
//
// A frame is a block and its CRC. A chunk's frames are stored in pieces of 8, which may be in
// any segment. The last 0 to 8 frames are in the record. The chunk is committed once its pieces
// and its record are durable. A chunk of 512 KiB or less has only a record.
//
//	piece    +---------+-----+-   -+---------+-----+-------+
//	         | block 0 | CRC | ... | block 7 | CRC | zeros |
//	         +---------+-----+-   -+---------+-----+-------+
//
//	record   +---------+-----+-   -+-------+-------+-----+-------+-----+---------------+
//	         | block n | CRC | ... | zeros | table | CRC | label | CRC | header (64 B) |
//	         +---------+-----+-   -+-------+-------+-----+-------+-----+---------------+
//
//	block    layout.BlockSize bytes of payload; the last one may be shorter
//
//	table    8 bytes for each piece: number of its segment, unit at which it begins
//
//	header   offset  size  field
//	         0       4     magic "PSCK"
//	         4       1     format version
//	         5       1     chunk index
//	         6       2     label size, at most MaxLabelSize
//	         8       16    attempt ID
//	         24      8     payload size of the chunk
//	         32      8     sequence number, unique within the store
//	         40      4     number of pieces
//	         44      16    zero
//	         60      4     CRC-32C of the segment's salt, the unit at which the
//	                       record begins (4 bytes), and bytes 0-59
//
// Numbers are little-endian. A CRC in a piece or record is the CRC-32C of the attempt ID, the
// chunk index, an 8-byte number and the protected bytes. The number is the block number, -1 for
// the label and -2 for the table. A block from another chunk or position therefore fails its
// checksum. A header from another position or from a deleted segment fails too, because its
// checksum covers the record's position and the segment's random salt.
//
// # Footer
//
// A segment that has stopped growing is sealed with a footer, which has one item for each record.
// The footer only speeds up opening: a segment without a valid footer is scanned, and incomplete
// records are ignored.
//
//	+------+-   -+------+-------+------------+
//	| item | ... | item | zeros | end (64 B) |
//	+------+-   -+------+-------+------------+
//
//	item     offset  size  field
//	         0       16    attempt ID
//	         16      1     chunk index
//	         17      1     zero
//	         18      2     label size
//	         20      4     unit at which the record begins
//	         24      8     payload size
//	         32      8     sequence number
//	         40      4     number of pieces
//	         44            the chunk's table
//
//	end      0       4     magic "PSSF"
//	         4       1     format version
//	         5       3     zero
//	         8       4     number of items
//	         12      4     size of the items
//	         16      4     unit at which the footer begins
//	         20      4     CRC-32C of the items
//	         24      36    zero
//	         60      4     CRC-32C of salt, unit, and bytes 0-59
//
// A growing segment gets an interim footer after about every 16 MiB. An interim footer lists the
// records since the previous one. Those records were durable before the footer was written, so after
// a crash only the data after the last interim footer has to be scanned. The "end" structure of an
// interim footer has the magic "PSSI" and, at offset 24, the first unit that the footer covers
// (4 bytes). Older releases ignore interim footers and scan the whole segment.
//
// # Tombstones
//
// The file is a sequence of tombstones followed by zeros. A record is deleted if its sequence
// number has a tombstone. Tombstones of deleted segments are dropped when the file is rewritten.
//
//	offset  size  field
//	0       4     magic "PSTB"
//	4       4     number of the record's segment
//	8       8     sequence number
//	16      16    attempt ID
//	32      1     chunk index
//	33      3     zero
//	36      4     CRC-32C of bytes 0-35
//
// # Index file, format 1
//
// The file consists of a header, the pages of the in-memory index in the order of their chunk IDs, an
// empty page (98 zero bytes), the number of segments (4 bytes), the segments in ascending order,
// and the CRC-32C of all the preceding bytes. A page has one row for each of its chunks, and stores
// each value as its difference from the base value of its column.
//
//	header   size  field
//	         4     magic "PSIX"
//	         4     format version; a file of another version is ignored
//	         16    store ID
//
//	page     4     number of rows, 1 to 256
//	         4     size of the tables
//	         80    base of each of the 10 columns in indexrow.go
//	         10    width of each column in bits
//	               rows: each value minus its base, lowest bit first; each row is padded to a byte
//	               tables of the rows; see encodeTable
//
//	segment  4     number
//	         4     unit at which the footer begins
//	         8     salt
//	         8     number of tombstones
//	         24    size, modification time and allocated bytes of the file
//	         8     number of units that undeleted chunks occupy
//
// # Damage
//
// Reading a damaged block returns ErrCorrupt. Stat returns ErrCorrupt if the table, label or
// header is damaged. A structure with a valid checksum but an unknown format version is not
// damaged: a newer release wrote it, and reading it returns ErrUnavailable. An I/O error also
// wraps ErrUnreadable, and is never a reason to delete anything; see unread.go.
//
// # Write order
//
// A segment's header and directory entry are durable before any chunk is written to the segment.
// A chunk becomes visible after the segments that hold its pieces and its record are synced. A chunk
// is deleted when its tombstone is synced, and only then is its space freed.
// testdata/writeorder.golden records the order of operations.
package chunkstore
