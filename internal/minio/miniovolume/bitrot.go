package miniovolume

import (
	"fmt"
	"io"

	"github.com/minio/highwayhash"
)

// bitrotKey is the HighwayHash key of every MinIO volume.
const bitrotKey = "\x4b\xe7\x34\xfa\x8e\x23\x8a\xcd\x26\x3e\x83\xe6\xbb\x96\x85\x52\x04\x0f\x93\x5d\xa3\x9f\x44\x14\x97\xe0\x9d\x13\x22\xde\x36\xa0"

// blockReader reads a part in which each block follows its hash. It returns only verified bytes.
type blockReader struct {
	file      io.ReaderAt
	blockSize int64
	size      int64 // of the part, without hashes
	offset    int64 // of the first byte that is not in verified
	buffer    []byte
	verified  []byte
}

func (r *blockReader) Read(p []byte) (int, error) {
	if len(r.verified) == 0 {
		if err := r.nextBlock(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.verified)
	r.verified = r.verified[n:]
	return n, nil
}

func (r *blockReader) nextBlock() error {
	if r.offset >= r.size {
		return io.EOF
	}
	block := r.offset / r.blockSize
	start := block * r.blockSize
	length := min(r.blockSize, r.size-start)
	if r.buffer == nil { // no later block is longer
		r.buffer = make([]byte, highwayhash.Size+length)
	}
	stored := r.buffer[:highwayhash.Size+length]
	if err := fill(r.file, stored, start+block*highwayhash.Size); err != nil {
		return err
	}
	data := stored[highwayhash.Size:]
	if highwayhash.Sum(data, []byte(bitrotKey)) != [highwayhash.Size]byte(stored) {
		return fmt.Errorf("block %d fails its bitrot checksum", block)
	}
	r.verified, r.offset = data[r.offset-start:], start+length
	return nil
}
