package object

import (
	"io"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
)

// This file decrypts the data in a backup, without a node.

// OpenDataKey decrypts the data key of an SSE-S3 or SSE-KMS object. named has the KMS keys by name.
func OpenDataKey(o *metadata.Object, ring sealing.Ring, named map[string]*metadata.KMSKey) (sealing.DataKey, error) {
	if sse.Of(o.DataKey).IsKMS() {
		return kms.OpenOffline(ring, named, o.ID, o.DataKey)
	}
	return ring.OpenDataKey(o.ID, o.DataKey)
}

// DecryptPart reads the stored bytes of a whole encrypted part, and writes its plaintext to w.
func DecryptPart(w io.Writer, stored io.Reader, p metadata.Part, key sealing.DataKey) error {
	whole := piece{part: p, length: p.Size, key: (*CustomerKey)(&key)}
	plain, err := openSealed(whole, func(piece) (io.ReadCloser, error) { return io.NopCloser(stored), nil })
	if err != nil {
		return err
	}
	for {
		block, err := plain.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
}
