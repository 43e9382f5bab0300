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

// This file encrypts object data. The object's key is either provided by the client (SSE-C), or is a data key that
// the server has generated (SSE-S3; see datakey.go). In the code, "seal" means encrypt and "open" means decrypt. A
// payload is encrypted before erasure coding, so its plaintext never reaches a drive, another node or the
// registry.
//
// Each part has its own key, derived with HKDF-SHA256 from the object's key and a random salt that is stored in
// the part record. The part is encrypted with AES-256-GCM in blocks of 64 KiB. Each block can be decrypted on its
// own, so a range read needs only the blocks that it covers. The nonce consists of the block number and a flag
// that marks the last block, so moved, repeated or missing blocks are detected. If a part has to be rewritten to
// other drives, the same ciphertext is stored; the part is not encrypted again.

// KeyAlgorithm is the name of the encryption algorithm in the SSE-C headers.
const KeyAlgorithm = "AES256"

// CustomerKey is the key of an encrypted object: an SSE-C key from the client, or a decrypted SSE-S3 data key. It
// is kept in memory only during the request, and is never stored or logged.
type CustomerKey [32]byte

// MD5 returns the key's MD5 digest in base64, which identifies the key. It returns "" for a nil key.
func (k *CustomerKey) MD5() string {
	if k == nil {
		return ""
	}
	sum := md5.Sum(k[:])
	return base64.StdEncoding.EncodeToString(sum[:])
}

// sealContext is the HKDF info string for the keys of parts. It is part of the stored format and must not change.
const sealContext = "partstore sealed part 1"

// errUnsealable reports a block that fails authentication, because the key is wrong or the data was altered.
var errUnsealable = errors.New("cannot decrypt the part")

// partCipher encrypts and decrypts the blocks of one part.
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

// storeSealed encrypts a payload with p.Key, and passes the ciphertext to storePlain, which writes bytes to the
// drives as they are. l is the metadata that is stored with each chunk. The size and ETag of the returned part
// describe the plaintext.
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
		// An empty body is never read, so sealingReader cannot verify the client's digests. Let storePlain verify
		// them.
		sealed.MD5, sealed.SHA256 = p.MD5, p.SHA256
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

// sealingReader reads a payload and returns its ciphertext. If the plaintext does not have the size and digests
// that the client declared, it returns an error instead of io.EOF.
type sealingReader struct {
	p      Payload
	cipher partCipher
	digest digest.Hash // digests of the plaintext
	size   int64       // plaintext bytes read so far

	plain []byte // the next block, plus one byte of lookahead to detect the last block
	have  int
	block int64
	buf   []byte
	out   []byte // ciphertext that has not been read yet
	err   error  // returned once out is empty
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

// next reads and encrypts one block into s.out, or sets s.err.
func (s *sealingReader) next() {
	if s.plain == nil { // allocate on first use, after the write has reserved its memory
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
		if err := s.p.verify(s.size, s.digest.Sums()); err != nil {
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
		// The body returned io.EOF together with the lookahead byte, which still has to be encrypted as the last
		// block. Clear the error so that Read calls next once more. The empty replacement body then returns io.EOF
		// again.
		s.p.Body, s.err = ended{}, nil
	}
}

// ended is an empty reader. It replaces a body that has already returned io.EOF.
type ended struct{}

func (ended) Read([]byte) (int, error) { return 0, io.EOF }

// openedBlocks is how many blocks a long read decrypts and sends at a time, provided that the read has reserved
// memory for several blocks, which piece.run > 0 indicates. Other reads decrypt one block at a time.
const openedBlocks = 8

// openSealed returns a reader for the plaintext of p, which is a byte range of an encrypted part. It calls open to
// read the ciphertext of the blocks that cover the range.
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
	o.buf = make([]byte, min(blocks*layout.SealedBlock, p.part.Size)+layout.SealOverhead)
	// Decrypt the first blocks now, so that a wrong key fails before the response status is sent.
	if o.next(); o.err != nil {
		return nil, errors.Join(o.err, sealed.Close())
	}
	return o, nil
}

// openingReader decrypts consecutive blocks of a part.
type openingReader struct {
	sealed io.ReadCloser
	cipher partCipher
	block  int64 // number of the next block
	last   int64 // number of the part's last block
	skip   int   // plaintext bytes to drop from the first block
	length int64 // plaintext bytes still to return
	buf    []byte
	out    []byte
	err    error
}

// Next returns the next bytes of plaintext, or io.EOF at the end of the range. The bytes are valid until the next
// call. It implements the interface payload.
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
	if o.length == 0 { // the last bytes are already in o.buf, so o.sealed can be closed now
		return piece, o.sealed.Close()
	}
	return piece, nil
}

// next reads as many blocks as the buffer holds, and decrypts them in place. An encrypted block ends with an
// authentication tag, which is not needed after decryption. Each block is read into the buffer so that it
// overwrites the tag of the previous block, which makes the plaintext contiguous.
func (o *openingReader) next() {
	filled, end := 0, int(min(int64(o.skip)+o.length, int64(len(o.buf)-layout.SealOverhead)))
	for ; filled < end; o.block++ {
		block := o.buf[filled:min(filled+layout.SealedBlock+layout.SealOverhead, len(o.buf))]
		n, err := io.ReadFull(o.sealed, block)
		// The last block of a part may be short, in which case ReadFull returns io.ErrUnexpectedEOF itself. An
		// error that only wraps io.ErrUnexpectedEOF comes from o.sealed, and means that the read failed.
		if err != nil && (err != io.ErrUnexpectedEOF || o.block != o.last) { //nolint:errorlint // a wrapped error must not match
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
