package replica

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Limits of one opAppend. A single part may be larger.
const (
	maxAppendParts = 64 // so that their header passes common proxies
	maxAppendBytes = 64 << 20
)

// partsDigest identifies the data of some parts. An ETag does not, because a client can choose it.
func partsDigest(parts []metadata.Part) string {
	h := sha256.New()
	for i := range parts {
		fmt.Fprintf(h, "%d %x\n", parts[i].Size, parts[i].ETag)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// afterAppends returns the size and ETag that an object of count parts has after some appends.
func afterAppends(size int64, etag string, count int, appended []metadata.Part) (int64, string) {
	for i := range appended {
		size, etag = size+appended[i].Size, metadata.AppendedETag(etag, appended[i].ETag, count+i+1)
	}
	return size, etag
}

// shortened returns the version as it was before some of its appends.
func (v version) shortened(size int64, etag string, modified time.Time) *version {
	if size < v.Size {
		v.Size, v.ETag, v.Modified, v.Checksum = size, etag, modified, metadata.Checksum{}
	}
	return &v
}

// encodeAppended returns the value of partsHeader.
func encodeAppended(parts []metadata.Part) string {
	list := make([]string, len(parts))
	for i := range parts {
		f := fields{}
		f.number("size", uint64(parts[i].Size))
		f.id("md5", layout.RequestID(parts[i].ETag))
		f.number("us", uint64(max(0, parts[i].Modified.UnixMicro())))
		list[i] = f.encode()
	}
	return strings.Join(list, " ")
}

func parseAppended(text string) (parts []metadata.Part, err error) {
	for item := range strings.SplitSeq(text, " ") {
		f := parseForm(item)
		p := metadata.Part{Size: int64(f.number("size", metadata.MaxPartSize)), ETag: metadata.ETag(f.id("md5"))}
		p.Modified = time.UnixMicro(int64(f.number("us", maxSeq/1000))).UTC()
		switch {
		case f.err != nil:
			return nil, f.err
		case p.Size == 0:
			return nil, errors.New("a part is empty")
		case len(parts) == maxAppendParts:
			return nil, fmt.Errorf("it has more than %d parts", maxAppendParts)
		}
		parts = append(parts, p)
	}
	return parts, nil
}
