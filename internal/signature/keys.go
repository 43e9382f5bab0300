package signature

import (
	"crypto/hmac"
	"crypto/sha256"
	"strings"

	"github.com/partstore/partstore/internal/cache"
)

// signingKey is what a client signs with on one day, in one region, for one service.
type signingKey [sha256.Size]byte

func newKey(secret, date, region string, to service) signingKey {
	key := signingKey(mac([]byte("AWS4"+secret), []byte(date)))
	for _, text := range []string{region, string(to), "aws4_request"} {
		key = key.sign([]byte(text))
	}
	return key
}

func mac(key, text []byte) [sha256.Size]byte {
	h := hmac.New(sha256.New, key)
	h.Write(text)
	return [sha256.Size]byte(h.Sum(nil))
}

func (k signingKey) sign(text []byte) [sha256.Size]byte { return mac(k[:], text) }

// maxKeys bounds the cache.
const maxKeys = 1024

// keyCache remembers signing keys: deriving one costs four times what using it does.
type keyCache struct {
	keys cache.Map[keyOrigin, signingKey]
}

// keyOrigin holds the inputs of a signing key, so a changed secret gets a new cache entry.
type keyOrigin struct {
	secret, date, region string
	service              service
}

func (c *keyCache) get(secret, date, region string, to service) signingKey {
	origin := keyOrigin{secret, date, region, to}
	key, ok := c.keys.Get(origin)
	if ok {
		return key
	}
	key = newKey(secret, date, region, to)
	// Copy the region and the date, so that the cache does not keep the request's headers in memory.
	origin.date, origin.region = strings.Clone(date), strings.Clone(region)
	c.keys.Put(origin, key, 1, maxKeys)
	return key
}
