package objects

import (
	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Optional holds the optional fields of an object or an upload. Empty fields are not encoded.
//
// Each field needs a minimum cluster version. Below that version, a field is either "dropped" or "refused", as its
// comment says. A dropped field is silently cleared before the command is proposed. A refused field makes the
// command fail with ErrNotYet. All version numbers in this file are cluster versions.
type Optional struct {
	// Checksum is the checksum of the data. In an upload it has no Sum, and only selects the algorithm. When the
	// upload is completed, the object's checksum is computed from the checksums of the parts, provided that every
	// part has one with that algorithm. The field is dropped below version 2.
	Checksum Checksum
	// Tags are refused below version 2.
	Tags Tags
	// Owner is the ID of the user who wrote the object or began the upload; "" means the owner of the bucket. It
	// is dropped below version 2.
	Owner string
	// DataKey is the key that encrypts the data. It is itself encrypted with one of the cluster's key-encryption
	// keys (SSE-S3) or with a KMS key (SSE-KMS), and identifies that key; see sse.Of. It is nil if the data is not
	// encrypted, or if the client holds the key (SSE-C). It is refused below version 2, and for SSE-KMS below 9.
	DataKey []byte
	// PublicRead is true if the object has the ACL public-read. The ACL takes effect only while the bucket's S3
	// object ownership setting enables ACLs. The field is refused below version 7.
	PublicRead bool
	// UploadACL is the canned ACL that was given to CreateMultipartUpload. It grants nothing. It is stored so that
	// policy conditions can test it when parts are uploaded and when the upload is completed. It is dropped below
	// version 7.
	UploadACL string
	// Lock is the object lock of a version. In a command or an upload, it is the lock that the client requested. A
	// copy never inherits the lock of its source. It is refused below version 7.
	Lock Lock
	// UploadIf is the condition that was given to CreateMultipartUpload. It must hold when the upload is completed.
	// The object keeps it only so that policies treat a retry of Complete like the first request. It is refused
	// below version 11.
	UploadIf Condition
}

// Checksum is an additional checksum, besides the ETag, with which clients verify data. The zero value means no
// checksum.
type Checksum struct {
	Algorithm checksum.Algorithm
	Composite bool // Sum is computed over the checksums of the parts, not over the data
	Sum       []byte
}

// Tags are name-value pairs that a client can change without rewriting the object.
type Tags map[string]string

// The flags that say which optional fields are present in an encoding. They are stored and must not change.
const (
	FlagOwn uint16 = 1 << iota // stores a boolean field of the value that contains the Optional, such as Object.Appendable
	flagChecksum
	flagTags
	flagOwner
	flagDataKey
	flagVersion // only in an Object: its version ID and related fields follow the optional fields
	flagLock
	flagSecondByte
	flagPublicRead // the lowest bit of the second byte
	flagUploadACL
	flagSync // only in an Object: its migration and replication state (ObjectSync) is encoded last
	flagUploadIf

	flagsKnown = 1<<iota - 1
)

// codeFlags encodes or decodes one byte of flags, and a second byte if the first has flagSecondByte set.
func codeFlags(c *codec.Coder, flags *uint16) {
	first, second := uint8(*flags), uint8(*flags>>8)
	if c.Byte(&first); uint16(first)&flagSecondByte != 0 {
		txn.Needs(c, txn.Version7)
		c.Byte(&second)
	}
	*flags = uint16(first) | uint16(second)<<8
}

// Code encodes or decodes the flags, followed by the fields that are present. The value that contains the
// Optional, such as an Object, stores its own flags in the same flag bytes, and passes them as arguments. *own
// says whether FlagOwn is set, and *ofObject holds the bits flagVersion and flagSync. Code reads both arguments
// when it encodes, and sets both when it decodes.
func (o *Optional) Code(c *codec.Coder, own *bool, ofObject *uint16) {
	var flags uint16
	if !c.Decoding {
		flags = o.flags(*own) | *ofObject
	}
	codeFlags(c, &flags)
	*ofObject = flags & (flagVersion | flagSync)
	if flags &^= *ofObject; *ofObject&flagSync != 0 && flags < flagPublicRead {
		// the second byte is present only for flagSync; clear its flag so that the comparison with o.flags below
		// succeeds
		flags &^= flagSecondByte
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
		CodeDataKey(c, &o.DataKey)
	}
	if flags&flagLock != 0 {
		o.Lock.Code(c)
	}
	if flags&flagUploadACL != 0 {
		c.String(&o.UploadACL, txn.MaxNameSize)
	}
	if flags&flagUploadIf != 0 {
		txn.Needs(c, txn.Version11)
		o.UploadIf.Code(c)
	}
	if o.flags(*own) != flags {
		c.Fail("an optional field is announced and empty")
	}
}

// flags returns the flags for the fields that are not empty, plus FlagOwn if the argument is true.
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
	if o.UploadIf.Kind != 0 {
		flags |= flagSecondByte | flagUploadIf
	}
	return flags
}

// codeEnd is like Code, for optional fields at the end of a command or row. If no flag is set, even the flags byte
// is omitted.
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

// CodeAlone is like codeEnd, for an enclosing value that does not use FlagOwn.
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

// Since returns the cluster version that added the algorithm, which is Version1 for the oldest algorithms. The
// result covers only the algorithm. Storing any checksum at all needs version 2, which Optional.Code and Part.Code
// check separately.
func (s Checksum) Since() txn.Version {
	switch {
	case s.Algorithm >= checksum.XXHASH64:
		return txn.Version9
	case s.Algorithm == checksum.SHA512:
		return txn.Version7
	}
	return txn.Version1
}

// OfParts computes the checksum of an object from the checksums of its parts. s is the upload's Checksum, which
// selects the algorithm and whether the result is Composite. OfParts returns the zero value if parts is empty. It
// also returns the zero value if s is not Composite and its algorithm cannot combine the parts' checksums into a
// checksum of the whole data.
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

// dropUnsupported clears the fields that the cluster version does not support yet, if the comments in Optional
// describe them as "dropped". It keeps the unsupported fields that are described as "refused", so that the command
// fails.
func (r *Catalog) dropUnsupported(o Optional) Optional {
	if !r.db.Replica.Knows(txn.Version2) {
		o.Checksum, o.Owner = Checksum{}, ""
	}
	if o.UploadACL != "" && !r.db.Replica.Knows(txn.Version7) {
		o.UploadACL = ""
	}
	return o
}
