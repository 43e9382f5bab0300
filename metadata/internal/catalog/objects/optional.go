package objects

import (
	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Optional is what an object or an upload may have besides. What is missing takes no
// byte. Fields need Version2 unless they name another: until the cluster has that, a field
// is left out or the command is refused with ErrNotYet, as each says.
type Optional struct {
	// Checksum is that of the payload. That of an upload has no Sum: it says which one its
	// object is to get from those of the parts, if all have it. Left out until then.
	Checksum Checksum
	// Tags are refused until then.
	Tags Tags
	// Owner is the ID of the user who wrote the object or began the upload; "" means the
	// owner of the bucket. Left out until then.
	Owner string
	// DataKey is what the payload is encrypted with, sealed by a key of the nodes, which it
	// names; nil if there is none, or the customer has it. Refused until then.
	DataKey []byte
	// PublicRead is the ACL public-read. It takes effect while the bucket's Ownership enables
	// ACLs. Refused below Version7.
	PublicRead bool
	// UploadACL is the canned ACL that CreateMultipartUpload named. It grants nothing: policy
	// conditions see it in the parts and in Complete. Left out below Version7.
	UploadACL string
	// Lock protects a version. In a command or an upload it is the requested lock; a copy never
	// takes its source's. Refused below Version7.
	Lock Lock
}

// Checksum is what clients verify a payload by, besides its ETag. The zero value is none.
type Checksum struct {
	Algorithm checksum.Algorithm
	Composite bool // it is one of the parts' checksums, not of the bytes
	Sum       []byte
}

// Tags are names and values that a client can change without touching the object.
type Tags map[string]string

// What an optional field is announced by. The bits are part of formats.
const (
	FlagOwn uint16 = 1 << iota // a property of whoever has the byte
	flagChecksum
	flagTags
	flagOwner
	flagDataKey
	flagVersion // of an Object, which codes it after the other fields
	flagLock
	flagSecondByte
	flagPublicRead // 0x01 of the second byte
	flagUploadACL
	flagSync // of an Object, which codes it last

	flagsKnown = 1<<iota - 1
)

// codeFlags codes one byte of flags, and a second if the first announces it.
func codeFlags(c *codec.Coder, flags *uint16) {
	first, second := uint8(*flags), uint8(*flags>>8)
	if c.Byte(&first); uint16(first)&flagSecondByte != 0 {
		txn.Needs(c, txn.Version7)
		c.Byte(&second)
	}
	*flags = uint16(first) | uint16(second)<<8
}

// Code codes a byte of flags, and the fields it announces. own and ofObject are flags of the caller.
func (o *Optional) Code(c *codec.Coder, own *bool, ofObject *uint16) {
	var flags uint16
	if !c.Decoding {
		flags = o.flags(*own) | *ofObject
	}
	codeFlags(c, &flags)
	*ofObject = flags & (flagVersion | flagSync)
	if flags &^= *ofObject; *ofObject&flagSync != 0 && flags < flagPublicRead {
		flags &^= flagSecondByte // only the caller needs it
	}
	if flags&^flagsKnown != 0 {
		c.Fail("optional fields %#x; this release reads %#x", flags, flagsKnown)
		return
	}
	if c.Decoding {
		*own, o.PublicRead = flags&FlagOwn != 0, flags&flagPublicRead != 0
	}
	if flags <= FlagOwn {
		return
	}
	txn.Needs(c, txn.Version2)
	if flags&flagChecksum != 0 {
		o.Checksum.Code(c)
	}
	if flags&flagTags != 0 {
		txn.CodeTexts(c, (*map[string]string)(&o.Tags), txn.MaxTags, txn.MaxTagBytes)
	}
	if flags&flagOwner != 0 {
		c.String(&o.Owner, txn.MaxNameSize)
	}
	if flags&flagDataKey != 0 {
		c.Bytes(&o.DataKey, txn.MaxDataKeySize)
	}
	if flags&flagLock != 0 {
		o.Lock.Code(c)
	}
	if flags&flagUploadACL != 0 {
		c.String(&o.UploadACL, txn.MaxNameSize)
	}
	if o.flags(*own) != flags {
		c.Fail("an optional field is announced and empty")
	}
}

// flags announces what there is.
func (o *Optional) flags(own bool) (flags uint16) {
	for i, has := range [...]bool{own, o.Checksum.Algorithm != 0, len(o.Tags) > 0, o.Owner != "", len(o.DataKey) > 0} {
		if has {
			flags |= 1 << i
		}
	}
	if o.Lock != (Lock{}) {
		flags |= flagLock
	}
	if o.PublicRead {
		flags |= flagSecondByte | flagPublicRead
	}
	if o.UploadACL != "" {
		flags |= flagSecondByte | flagUploadACL
	}
	return flags
}

// codeEnd is Code at the end of what is read as a whole: without a flag there is no byte.
func (o *Optional) codeEnd(c *codec.Coder, own *bool) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && o.flags(*own) == 0 {
		return
	}
	var ofObject uint16
	if o.Code(c, own, &ofObject); ofObject != 0 {
		c.Fail("only an object has a version or a sync state")
	} else if o.flags(*own) == 0 {
		c.Fail("nothing is announced")
	}
}

// CodeAlone is CodeEnd for who has no property of its own.
func (o *Optional) CodeAlone(c *codec.Coder) {
	own := false
	if o.codeEnd(c, &own); own {
		c.Fail("a property is announced that there is none of")
	}
}

func (s *Checksum) Code(c *codec.Coder) {
	const composite = 0x80
	kind := uint8(s.Algorithm)
	if s.Composite {
		kind |= composite
	}
	c.Byte(&kind)
	if c.Decoding {
		s.Algorithm, s.Composite = checksum.Algorithm(kind&^composite), kind&composite != 0
	}
	if !s.Algorithm.Known() {
		c.Fail("checksum %#x is unknown", kind)
		return
	}
	txn.Needs(c, s.Since())
	if c.Bytes(&s.Sum, s.Algorithm.Size()); len(s.Sum) != 0 && len(s.Sum) != s.Algorithm.Size() {
		c.Fail("checksum %v of %d bytes", s.Algorithm, len(s.Sum))
	}
}

// Since returns the cluster version that added the algorithm. Checksums as such need Version2.
func (s Checksum) Since() txn.Version {
	switch {
	case s.Algorithm >= checksum.XXHASH64:
		return txn.Version9
	case s.Algorithm == checksum.SHA512:
		return txn.Version7
	}
	return txn.Version1
}

// OfParts is the checksum that an object gets from those of its parts, if s is what its
// upload wants. For no parts there is none.
func (s Checksum) OfParts(parts []checksum.Part) Checksum {
	switch {
	case len(parts) == 0 || !s.Composite && !s.Algorithm.HasFullObject():
		return Checksum{}
	case s.Composite:
		s.Sum = s.Algorithm.Composite(parts)
	default:
		s.Sum = s.Algorithm.FullObject(parts)
	}
	return s
}

// known is what of the optional fields the cluster can have yet, if no more than left
// out is needed.
func (r *Catalog) known(o Optional) Optional {
	if !r.db.Replica.Knows(txn.Version2) {
		o.Checksum, o.Owner = Checksum{}, ""
	}
	if o.UploadACL != "" && !r.db.Replica.Knows(txn.Version7) {
		o.UploadACL = ""
	}
	return o
}
