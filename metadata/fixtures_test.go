package metadata

import (
	"crypto/md5"
	"encoding/binary"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

func testRequest(n uint64) (id layout.RequestID) {
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

func testUpload(n uint64) (id layout.UploadID) {
	binary.BigEndian.PutUint64(id[8:], n)
	return id
}

func testNodeID(n byte) (id layout.NodeID) { id[0] = n; return id }

func testPart(n layout.PartNumber, size int64, attempt layout.AttemptID) Part {
	p := Part{Number: n, Size: size, Modified: time.Unix(1700000000, 0).UTC(), ETag: md5.Sum(attempt[:])}
	p.Layout = layout.Layout{Attempt: attempt}
	if size > 0 {
		p.Layout = layout.Layout{
			Attempt: attempt, Scheme: layout.Scheme{Data: 4, Parity: 2}, Size: size,
			Slots: []uint8{0, 1, 2, 3, 4, 5}, Durable: 0x3f,
		}
	}
	return p
}

// narrowPart returns a part that was written with a smaller scheme, because two drives of its placement group were
// offline.
func narrowPart(n layout.PartNumber, size int64, attempt layout.AttemptID) Part {
	p := testPart(n, size, attempt)
	if size > 0 {
		p.Layout.Scheme, p.Layout.Slots, p.Layout.Durable = layout.Scheme{Data: 2, Parity: 2}, []uint8{5, 3, 1, 0}, 0xf
	}
	return p
}
