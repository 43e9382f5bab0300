package object

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/partstore/partstore/internal/digest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// A payload that comes with a customer's key is sealed before it is encoded, so
// that nothing of it reaches a drive, another node or the registry in the clear.
//
// Every payload has a key of its own, made by HKDF-SHA256 from the customer's
// key and a random salt that the part record keeps. Blocks of 64 KiB are sealed
// one by one with AES-256-GCM; the nonce is the block's number and whether it is
// the last. So a range can be read without the rest, and no block can be moved,
// repeated or left out unseen. A payload placed anew is sealed once: the same
// bytes go to other stores.

// KeyAlgorithm is the cipher of customers' keys, as clients call it.
const KeyAlgorithm = "AES256"

// CustomerKey encrypts what a customer stores. It lives as long as the request
// that brought it: never kept, never logged.
type CustomerKey [32]byte

// MD5 is by what a key is recognised, in base64; "" if there is none.
func (k *CustomerKey) MD5() string {
	if k == nil {
		return ""
	}
	sum := md5.Sum(k[:])
	return base64.StdEncoding.EncodeToString(sum[:])
}

// sealContext is what the derived keys are for, and part of the format.
const sealContext = "partstore sealed part 1"

// errUnsealable reports bytes that the customer's key did not seal.
var errUnsealable = errors.New("cannot decrypt the part")

// partCipher seals and opens the blocks of one payload.
type partCipher struct{ aead cipher.AEAD }

func newPartCipher(key *CustomerKey, salt metadata.Salt) (partCipher, error) {
	own, err := hkdf.Key(sha256.New, key[:], salt[:], sealContext, len(key))
	if err != nil {
		return partCipher{}, err
	}
	block, err := aes.NewCipher(own)
	if err != nil {
		return partCipher{}, err
	}
	aead, err := cipher.NewGCM(block)
	return partCipher{aead}, err
}

func blockNonce(number int64, last bool) []byte {
	nonce := binary.BigEndian.AppendUint64(make([]byte, 4, 12), uint64(number))
	if last {
		nonce[0] = 1
	}
	return nonce
}

// storeSealed is storePayload for a payload with a customer's key.
func (s *Service) storeSealed(ctx context.Context, p Payload, l label) (stored, error) {
	_, _ = rand.Read(l.salt[:]) // never fails
	c, err := newPartCipher(p.Key, l.salt)
	if err != nil {
		return stored{}, err
	}
	plain := &sealingReader{p: p, cipher: c, digest: p.hash()}
	sealed := Payload{Body: plain, Sums: plain.digest.Sums, Size: p.Size, source: p.source}
	sealed.source.Memory += 2 * layout.SealedBlock
	if p.Size >= 0 {
		sealed.Size = layout.SealedSize(p.Size)
	}
	if p.Size == 0 {
		sealed.MD5, sealed.SHA256 = p.MD5, p.SHA256 // nobody reads an empty body to its end
	}
	part, err := s.storePlain(ctx, sealed, l)
	if err != nil {
		return part, err
	}
	part.Size = plain.size
	if plain.size > 0 {
		part.Salt = l.salt
	}
	return part, nil
}

// sealingReader yields a payload's sealed form, and an error instead of its end
// if the payload is not what was promised.
type sealingReader struct {
	p      Payload
	cipher partCipher
	digest digest.Hash // of the payload
	size   int64       // of the payload, as far as it was read

	plain []byte // the block to come, and a byte that shows whether it is the last
	have  int
	block int64
	buf   []byte
	out   []byte // sealed, not yet read
	err   error  // after out
}

func (s *sealingReader) Read(b []byte) (int, error) {
	for len(s.out) == 0 {
		if s.err != nil {
			return 0, s.err
		}
		s.next()
	}
	n := copy(b, s.out)
	s.out = s.out[n:]
	return n, nil
}

// next seals one block.
func (s *sealingReader) next() {
	if s.plain == nil { // not before its memory is reserved
		s.plain, s.buf = make([]byte, layout.SealedBlock+1), make([]byte, layout.SealedBlock+layout.SealOverhead)
	}
	for s.have < len(s.plain) && s.err == nil {
		var n int
		n, s.err = s.p.Body.Read(s.plain[s.have:])
		s.digest.Add(s.plain[s.have:][:n])
		s.have, s.size = s.have+n, s.size+int64(n)
	}
	if s.err != nil && s.err != io.EOF {
		return
	}
	if s.err != nil {
		if err := s.p.judge(s.size, s.digest.Sums()); err != nil {
			s.err = err
			return
		}
	}
	last := s.have <= layout.SealedBlock
	if s.have == 0 {
		return
	}
	n := min(s.have, layout.SealedBlock)
	s.out = s.cipher.aead.Seal(s.buf[:0], blockNonce(s.block, last), s.plain[:n], nil)
	s.block++
	s.have = copy(s.plain, s.plain[n:s.have])
	if !last && s.err != nil {
		// The end came with the byte that follows: it is a block of its own.
		s.p.Body, s.err = ended{}, nil
	}
}

// ended is a body that has been read.
type ended struct{}

func (ended) Read([]byte) (int, error) { return 0, io.EOF }

// openedBlocks is how many blocks a long read decrypts and sends at a time while memory is ample.
const openedBlocks = 8

// openSealed returns the payload bytes of a piece of a sealed part, whose stored
// bytes open gives.
func openSealed(p piece, open func(piece) (io.ReadCloser, error)) (payload, error) {
	if p.key == nil {
		return nil, fmt.Errorf("the part of attempt %s is encrypted, but no key is available", p.part.Layout.Attempt)
	}
	c, err := newPartCipher(p.key, p.part.Salt)
	if err != nil {
		return nil, err
	}
	const sealedBlock = layout.SealedBlock + layout.SealOverhead
	first := p.offset / layout.SealedBlock
	end := min((p.offset+p.length+layout.SealedBlock-1)/layout.SealedBlock*sealedBlock, p.part.Layout.Size)
	sealed, err := open(piece{upload: p.upload, part: p.part, offset: first * sealedBlock, length: end - first*sealedBlock, run: p.run})
	if err != nil {
		return nil, err
	}
	o := &openingReader{
		sealed: sealed, cipher: c, block: first, last: (p.part.Size - 1) / layout.SealedBlock,
		skip: int(p.offset % layout.SealedBlock), length: p.length,
	}
	blocks := int64(1)
	if p.run > 0 && p.length >= 8*openedBlocks*layout.SealedBlock {
		blocks = openedBlocks
	}
	o.buf = make([]byte, blocks*layout.SealedBlock+layout.SealOverhead)
	// A key that does not fit shows here, while there can still be a status.
	if o.next(); o.err != nil {
		return nil, errors.Join(o.err, sealed.Close())
	}
	return o, nil
}

// openingReader yields the payload bytes of a run of sealed blocks.
type openingReader struct {
	sealed io.ReadCloser
	cipher partCipher
	block  int64 // the next one's number
	last   int64 // number of the part's last block
	skip   int   // payload bytes before the first one wanted
	length int64 // payload bytes still wanted
	buf    []byte
	out    []byte
	err    error
}

// Next implements payload.
func (o *openingReader) Next() ([]byte, error) {
	if len(o.out) == 0 && o.length > 0 && o.err == nil {
		o.next()
	}
	if o.err != nil {
		return nil, o.err
	}
	if o.length == 0 {
		return nil, io.EOF
	}
	piece := o.out
	o.out, o.length = nil, o.length-int64(len(piece))
	if o.length == 0 { // what is left is a copy
		return piece, o.sealed.Close()
	}
	return piece, nil
}

// next opens as many blocks as the buffer holds. Each one overwrites the tag of the one before.
func (o *openingReader) next() {
	filled, end := 0, int(min(int64(o.skip)+o.length, int64(len(o.buf)-layout.SealOverhead)))
	for ; filled < end; o.block++ {
		block := o.buf[filled:][:layout.SealedBlock+layout.SealOverhead]
		n, err := io.ReadFull(o.sealed, block)
		if err != nil && (err != io.ErrUnexpectedEOF || o.block != o.last) { //nolint:errorlint // only ReadFull's own error means a short last block
			o.err = fmt.Errorf("block %d of an encrypted part: %w", o.block, err)
			return
		}
		plain, err := o.cipher.aead.Open(block[:0], blockNonce(o.block, o.block == o.last), block[:n], nil)
		if filled += len(plain); err != nil || len(plain) < layout.SealedBlock && filled < end {
			o.err = fmt.Errorf("block %d: %w", o.block, errUnsealable)
			return
		}
	}
	o.out, o.skip = o.buf[o.skip:end], 0
}

func (o *openingReader) Close() error { return o.sealed.Close() }
