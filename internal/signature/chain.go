package signature

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
)

// Hex is a signature as it is written.
type Hex [2 * sha256.Size]byte

// Chain signs the chunks of one body, each together with the signature before it;
// the first follows the signature of the request.
type Chain struct {
	mac      hash.Hash
	scope    string // the lines after the algorithm
	previous Hex
	text     []byte
}

// newChain starts a chain from the signature of a claim, which must be valid.
func newChain(key signingKey, c claim) *Chain {
	chain := &Chain{mac: hmac.New(sha256.New, key[:]), scope: "\n" + c.time.Format(timeForm) + "\n" + c.scope() + "\n"}
	copy(chain.previous[:], c.signature)
	return chain
}

// emptySHA256 is the SHA-256 of nothing in hex.
const emptySHA256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// Chunk signs the next chunk, given the SHA-256 of its data.
func (c *Chain) Chunk(sum [sha256.Size]byte) Hex {
	return c.next("AWS4-HMAC-SHA256-PAYLOAD", emptySHA256+"\n", sum)
}

// Trailer signs the trailer, given the SHA-256 of its lines. Each line is "name:value" and a line feed.
func (c *Chain) Trailer(sum [sha256.Size]byte) Hex {
	return c.next("AWS4-HMAC-SHA256-TRAILER", "", sum)
}

func (c *Chain) next(algorithm, before string, sum [sha256.Size]byte) Hex {
	c.text = append(append(c.text[:0], algorithm...), c.scope...)
	c.text = append(append(c.text, c.previous[:]...), '\n')
	c.text = hex.AppendEncode(append(c.text, before...), sum[:])
	c.mac.Reset()
	c.mac.Write(c.text)
	c.text = c.mac.Sum(c.text[:0])
	hex.Encode(c.previous[:], c.text)
	return c.previous
}
