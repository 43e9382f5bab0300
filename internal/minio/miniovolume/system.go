package miniovolume

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"path"
	"unicode/utf8"

	"github.com/secure-io/sio-go"

	"github.com/partstore/partstore/internal/minio/miniocrypt"
)

// maxSystemObjectSize limits MinIO's own objects, which are read into memory.
const maxSystemObjectSize = 16 << 20

// ReadSystem returns one of MinIO's own objects as it is stored. key is relative to SystemBucket, such as
// "config/iam/format.json". The error is ErrNotFound or an *UnreadableError.
func (v *Volume) ReadSystem(key string) ([]byte, error) {
	object, ok := v.lookUp(SystemBucket, key)
	if !ok {
		return nil, ErrNotFound
	}
	if object.Unreadable != nil {
		return nil, object.Unreadable
	}
	version := object.Versions[0]
	if version.Size > maxSystemObjectSize {
		return nil, nameFailure(SystemBucket, key, "", failure(ReasonUnsupported, "it has %d bytes, and the limit is %d", version.Size, maxSystemObjectSize))
	}
	r, err := v.Read(version, 0, version.Size)
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	data := make([]byte, version.Size)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, err
	}
	return data, nil
}

// ListSystem yields the keys of MinIO's own objects that start with prefix, in byte order. It includes
// objects that cannot be read. A folder that cannot be listed ends it with an error.
func (v *Volume) ListSystem(prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		walker{volume: v, bucket: SystemBucket, prefix: prefix}.walk(func(object Object, err error) bool {
			if err != nil {
				return yield("", err)
			}
			if _, name := path.Split(object.Key); name != "" {
				return yield(object.Key, nil)
			}
			if object.Unreadable != nil {
				yield("", object.Unreadable)
				return false
			}
			return true // an empty folder
		})
	}
}

// ReadConfig is ReadSystem for configuration and identities. It decrypts an object that is encrypted with
// the KMS key or, by old releases, with the root credentials. If the secret is missing or wrong, the error
// has ReasonKey or ReasonKES.
func (v *Volume) ReadConfig(key string) ([]byte, error) {
	data, err := v.ReadSystem(key)
	if err != nil {
		return nil, err
	}
	if data, err = v.decryptConfig(key, data); err != nil {
		return nil, nameFailure(SystemBucket, key, "", err)
	}
	return data, nil
}

func (v *Volume) decryptConfig(key string, data []byte) ([]byte, error) {
	if header, ciphertext, ok := parseConfigHeader(data); ok {
		dataKey, err := v.configKey(key, header)
		if err != nil {
			return nil, err
		}
		stream, err := header.Algorithm.Stream(dataKey)
		if err != nil || len(header.Nonce) != stream.NonceSize() {
			return nil, errors.New("it has an invalid cipher or nonce")
		}
		return io.ReadAll(stream.DecryptReader(bytes.NewReader(ciphertext), header.Nonce, nil))
	}
	if utf8.Valid(data) {
		return data, nil
	}
	plain, err := decryptWithRoot(v.keys, data)
	if errors.Is(err, miniocrypt.ErrWrongPassword) {
		return nil, failure(ReasonKey, "it is damaged, or encrypted with other root credentials; set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD as they were for MinIO")
	}
	return plain, err
}

// configHeader starts an object that is encrypted with the KMS key.
type configHeader struct {
	KeyID         string
	KMSKey, Nonce []byte
	Algorithm     sio.Algorithm
}

// parseConfigHeader reads the byte 1, a length of 32 bits, and the header in JSON.
func parseConfigHeader(data []byte) (header configHeader, ciphertext []byte, ok bool) {
	if len(data) < 5 || data[0] != 1 {
		return header, nil, false
	}
	length, rest := int64(binary.LittleEndian.Uint32(data[1:])), data[5:]
	if length > int64(len(rest)) || json.Unmarshal(rest[:length], &header) != nil {
		return header, nil, false
	}
	return header, rest[length:], true
}

func (v *Volume) configKey(key string, header configHeader) ([]byte, error) {
	return v.kms.unwrap(header.KeyID, header.KMSKey, map[string]string{SystemBucket: path.Join(SystemBucket, key)})
}
