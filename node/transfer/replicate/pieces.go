package replicate

import (
	"strings"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/metadata"
)

// Limits of multipart uploads in S3.
const (
	minPartSize = 5 << 20
	maxParts    = 10_000
)

// evenPartSize is the smallest part of an object whose own parts S3 would refuse.
const evenPartSize = 16 << 20

// piece is the payload of one request.
type piece struct {
	offset, size int64
	md5          []byte            // nil if it has to be computed
	checksum     metadata.Checksum // zero if there is none for exactly these bytes
}

// split divides an object into requests. It keeps the object's parts if S3 allows them, so that
// the copy gets the same ETag.
func split(o *metadata.Object, parts []metadata.Part) (pieces []piece, multipart bool) {
	if !allowed(parts) {
		size := max(evenPartSize, (o.Size+maxParts-1)/maxParts)
		for offset := int64(0); offset < o.Size || offset == 0; offset += size {
			pieces = append(pieces, piece{offset: offset, size: min(size, o.Size-offset)})
		}
		multipart = len(pieces) > 1
	} else {
		var offset int64
		for i := range parts {
			p := &parts[i]
			pieces = append(pieces, piece{offset, p.Size, p.ETag[:], p.Checksum})
			offset += p.Size
		}
		multipart = len(pieces) > 1 || strings.HasSuffix(o.ETag, "-1")
	}
	if !multipart && s3header.AsksToExtract(metadataHeaders(o)) {
		return withoutChecksums(pieces), true // MinIO would extract a single PUT over other keys
	}
	if !multipart {
		if pieces[0].checksum = (metadata.Checksum{}); !o.Checksum.Composite {
			pieces[0].checksum = o.Checksum
		}
		return pieces, false
	}
	for _, p := range pieces {
		if p.checksum.Algorithm != o.Checksum.Algorithm {
			return withoutChecksums(pieces), true
		}
	}
	return pieces, true
}

// allowed reports whether S3 accepts an upload with these parts. QingStor allows smaller and more.
func allowed(parts []metadata.Part) bool {
	for i := range len(parts) - 1 {
		if parts[i].Size < minPartSize {
			return false
		}
	}
	return len(parts) > 0 && len(parts) <= maxParts
}

func withoutChecksums(pieces []piece) []piece {
	for i := range pieces {
		pieces[i].checksum = metadata.Checksum{}
	}
	return pieces
}
