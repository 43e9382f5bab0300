package miniovolume

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/minio/sio"
)

// The values of Version.Encryption.
const (
	EncryptionS3       = "AES256"
	EncryptionKMS      = "aws:kms"
	EncryptionCustomer = "SSE-C"
)

const (
	sealAlgorithm = "DAREv2-HMAC-SHA256"
	darePayload   = 64 << 10 // plaintext in one DARE package
	dareOverhead  = 32
	md5Digits     = 32
)

// sse returns an entry of the encryption metadata.
func (s *storedVersion) sse(name string) string {
	return s.metadata[internalPrefix+"server-side-encryption-"+name]
}

// encryption returns the kind of encryption. Any trace of one counts, so that ciphertext is never
// taken for an object's content.
func (s *storedVersion) encryption() string {
	_, multipart := s.internal("encrypted-multipart")
	switch {
	case s.sse("sealed-key") != "":
		return EncryptionCustomer
	case s.sse("kms-sealed-key") != "":
		return EncryptionKMS
	case multipart || cmp.Or(s.sse("s3-sealed-key"), s.sse("s3-kms-sealed-key"), s.sse("iv"), s.sse("seal-algorithm")) != "":
		return EncryptionS3
	}
	return ""
}

// unlock decrypts the object key and the ETag of an encrypted version.
func (v *Volume) unlock(version *Version) (err error) {
	if version.Encryption == "" {
		return nil
	}
	s, storedETag := version.stored, version.ETag
	encryptedETag := len(storedETag) > md5Digits && !strings.Contains(storedETag, "-")
	if encryptedETag { // with SSE-C and SSE-KMS, clients see the end of the ciphertext
		version.ETag = storedETag[len(storedETag)-md5Digits:]
	}
	if version.Encryption == EncryptionCustomer {
		return failure(ReasonSSEC, "it is encrypted with SSE-C, so only its client has the key")
	}
	if s.objectKey, err = v.objectKey(version); err != nil {
		return err
	}
	_, s.partKeys = s.internal("encrypted-multipart")
	if encryptedETag && version.Encryption == EncryptionS3 {
		data, err := hex.DecodeString(storedETag)
		if data = s.decryptMetadata("SSE-etag", data); err != nil || len(data) == 0 {
			return errors.New("its ETag cannot be decrypted")
		}
		version.ETag = hex.EncodeToString(data)
	}
	return nil
}

// objectKey follows the chain from the KMS key over the data key to the object key. Both steps are
// bound to the object's path.
func (v *Volume) objectKey(version *Version) ([]byte, error) {
	s := version.stored
	if algorithm := s.sse("seal-algorithm"); algorithm != sealAlgorithm {
		return nil, failure(ReasonUnsupported, "its key is encrypted with the unknown algorithm %.40q", algorithm)
	}
	domain, entry := "SSE-S3", "s3-sealed-key"
	if version.Encryption == EncryptionKMS {
		domain, entry = "SSE-KMS", "kms-sealed-key"
	}
	var decoded [4][]byte
	for i, name := range []string{"s3-kms-sealed-key", "iv", entry, "context"} {
		var err error
		if decoded[i], err = base64.StdEncoding.DecodeString(s.sse(name)); err != nil || len(decoded[i]) == 0 && name != "context" {
			return nil, fmt.Errorf("its encryption metadata has no valid %s", name)
		}
	}
	wrapped, iv, encryptedKey, clientContext := decoded[0], decoded[1], decoded[2], decoded[3]
	name := path.Join(version.Bucket, version.Key)
	context := map[string]string{version.Bucket: name}
	if len(clientContext) > 0 && version.Encryption == EncryptionKMS {
		if err := json.Unmarshal(clientContext, &context); err != nil {
			return nil, fmt.Errorf("invalid encryption context: %w", err)
		}
	}
	dataKey, err := v.kms.unwrap(s.sse("s3-kms-key-id"), wrapped, context)
	if err != nil {
		return nil, err
	}
	key, err := decryptDARE(derive(dataKey, string(iv), domain, sealAlgorithm, name), encryptedKey)
	if err != nil || len(key) != keySize {
		return nil, errors.New("its object key cannot be decrypted")
	}
	return key, nil
}

// decryptMetadata returns metadata that is encrypted whenever the data is, or nil if it cannot be decrypted.
func (s *storedVersion) decryptMetadata(purpose string, data []byte) []byte {
	if s.objectKey == nil || len(data) == 0 {
		return data
	}
	plain, _ := decryptDARE(derive(s.objectKey, purpose), data)
	return plain
}

// decryptPart returns the plaintext of a part from offset on. open supplies the ciphertext from an offset on.
func (s *storedVersion) decryptPart(part storedPart, offset int64, open func(int64) io.Reader) (io.Reader, error) {
	if s.objectKey == nil {
		return open(offset), nil
	}
	key := s.objectKey
	if s.partKeys {
		key = derive(key, string(binary.LittleEndian.AppendUint32(nil, uint32(part.number))))
	}
	sequence := offset / darePayload
	r, err := sio.DecryptReader(open(sequence*(darePayload+dareOverhead)), sio.Config{Key: key, SequenceNumber: uint32(sequence)})
	if err != nil {
		return nil, err
	}
	_, err = io.CopyN(io.Discard, r, offset%darePayload)
	return r, err
}
