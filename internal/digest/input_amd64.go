package digest

const blockSize = 64 // of both digests

// input is what one digest got.
type input struct {
	size  uint64
	open  int             // bytes that fill no block yet
	block [blockSize]byte // that they lie in
}

// cut returns the next whole blocks, which lie in p or here, and what is left of p. There
// are none if nothing is left.
func (in *input) cut(p []byte) (whole, rest []byte) {
	if in.open == 0 && len(p) >= blockSize {
		n := len(p) &^ (blockSize - 1)
		return p[:n], p[n:]
	}
	n := copy(in.block[in.open:], p)
	if in.open += n; in.open < blockSize {
		return nil, nil
	}
	in.open = 0
	return in.block[:], p[n:]
}

// padded returns the open block with what stands behind the last byte, up to the length.
func (in *input) padded() []byte {
	end := append(make([]byte, 0, 2*blockSize), in.block[:in.open]...)
	end = append(end, 0x80)
	for len(end)%blockSize != blockSize-8 {
		end = append(end, 0)
	}
	return end
}
