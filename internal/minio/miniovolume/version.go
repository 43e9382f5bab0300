package miniovolume

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/minio/sio"

	"github.com/partstore/partstore/internal/checksum"
)

// maxPartSize keeps the sum of all parts far from an overflow.
const maxPartSize = 1 << 46

// describe turns stored metadata into what a client sees.
func (v *Volume) describe(bucket, key string, s *storedVersion) Version {
	version := Version{Bucket: bucket, Key: key, ID: s.id, DeleteMarker: s.deleteMarker, ModTime: s.modTime, stored: s}
	if s.deleteMarker {
		return version
	}
	version.Size = max(s.size, 0)
	version.ETag = strings.Trim(cmp.Or(s.metadata["etag"], s.metadata["md5sum"]), `"`)
	version.PlaceholderETag = version.ETag == placeholderETag
	version.Multipart = len(s.parts) > 1 || len(s.parts) == 1 && strings.Contains(version.ETag, "-") && !version.PlaceholderETag
	if version.Encryption = s.encryption(); version.Encryption == EncryptionKMS {
		version.KMSKey, version.KMSContext = s.sse("s3-kms-key-id"), s.sse("context")
	}
	// Every step runs, so that an unreadable version is still described as well as possible.
	if err := cmp.Or(s.err, s.checkTier(), v.unlock(&version), version.setHeaders(), version.setParts()); err != nil {
		version.Unreadable = nameFailure(bucket, key, s.id, err)
		return version
	}
	if data, ok := s.internal("crc"); ok {
		version.setChecksum(s.decryptMetadata("object-checksum", []byte(data)))
	}
	return version
}

func (s *storedVersion) checkTier() error {
	if status, _ := s.internal("transition-status"); status != "complete" {
		return nil
	}
	tier, _ := s.internal("transition-tier")
	return failure(ReasonTiered, "its data is in the remote tier %q", tier)
}

// setHeaders sorts the metadata into Headers and the fields of their own.
func (version *Version) setHeaders() (err error) {
	version.Headers = map[string]string{}
	for name, value := range version.stored.metadata {
		switch name {
		case "etag", "md5sum":
		case "x-amz-tagging":
			version.Tags = value
		case "x-amz-object-lock-mode":
			version.RetentionMode = strings.ToUpper(value)
		case "x-amz-object-lock-legal-hold":
			version.LegalHold = strings.ToUpper(value)
		case "x-amz-object-lock-retain-until-date":
			if value != "" {
				version.RetainUntil, err = time.Parse(time.RFC3339, value)
			}
		default:
			if !strings.HasPrefix(name, "x-minio-") && !strings.HasPrefix(name, "x-amz-server-side-encryption") {
				version.Headers[name] = value
			}
		}
	}
	if err != nil {
		return fmt.Errorf("invalid retention date: %w", err)
	}
	return nil
}

// setParts validates the parts, and computes the sizes that a client sees.
func (version *Version) setParts() error {
	s := version.stored
	if len(s.parts) == 0 {
		s.parts = []storedPart{{number: 1, size: s.size, actualSize: -1}}
	}
	compression, compressed := s.internal("compression")
	if version.Compressed = compressed; compressed && compression != "klauspost/compress/s2" && compression != "golang/snappy/LZ77" {
		return failure(ReasonUnsupported, "it has the unknown compression %.40q", compression)
	}
	text, _ := s.internal("actual-size")
	recorded, err := strconv.ParseInt(text, 10, 64)
	hasRecorded := compressed && err == nil && recorded >= 0
	var storedSize, size int64
	parts := make([]Part, len(s.parts))
	for i, p := range s.parts {
		parts[i] = Part{Number: p.number, Size: p.size}
		switch {
		case hasRecorded && len(parts) == 1:
			parts[i].Size = recorded
		case compressed:
			parts[i].Size = p.actualSize
		case version.Encryption != "":
			plain, err := sio.DecryptedSize(uint64(p.size))
			if err != nil {
				return fmt.Errorf("part %d has an invalid encrypted size", p.number)
			}
			parts[i].Size = int64(plain)
		}
		if min(p.size, parts[i].Size) < 0 || max(p.size, parts[i].Size) > maxPartSize || p.number < 0 || i > 0 && p.number <= parts[i-1].Number {
			return fmt.Errorf("part %d has an invalid number or size", p.number)
		}
		storedSize, size = storedSize+p.size, size+parts[i].Size
	}
	if storedSize != s.size || hasRecorded && size != recorded {
		return errors.New("the sizes of its parts do not add up to its size")
	}
	version.Size, version.Parts = size, parts
	return nil
}

// The bits of a stored checksum's type.
const (
	sumSHA256     = 1 << 1
	sumSHA1       = 1 << 2
	sumCRC32      = 1 << 3
	sumCRC32C     = 1 << 4
	sumMultipart  = 1 << 6
	sumHasParts   = 1 << 7
	sumCRC64NVME  = 1 << 8
	sumFullObject = 1 << 9
)

// setChecksum decodes the checksum that the client sent: a type, the value, and for a multipart upload
// the number of parts and their values. One that cannot be decoded is left out; the data is still good.
func (version *Version) setChecksum(data []byte) {
	kind, n := binary.Uvarint(data)
	var algorithm checksum.Algorithm
	switch kind & (sumSHA256 | sumSHA1 | sumCRC32 | sumCRC32C | sumCRC64NVME) {
	case sumSHA256:
		algorithm = checksum.SHA256
	case sumSHA1:
		algorithm = checksum.SHA1
	case sumCRC32:
		algorithm = checksum.CRC32
	case sumCRC32C:
		algorithm = checksum.CRC32C
	case sumCRC64NVME:
		algorithm = checksum.CRC64NVME
	default:
		return
	}
	size := algorithm.Size()
	if data = data[n:]; len(data) < size {
		return
	}
	sum := Checksum{Algorithm: algorithm.String(), Value: checksum.Encode(data[:size])}
	if kind&sumMultipart != 0 {
		count, n := binary.Uvarint(data[size:])
		if n <= 0 {
			return
		}
		if sum.Composite = kind&sumFullObject == 0 && algorithm.HasComposite(); sum.Composite {
			sum.Value += "-" + strconv.FormatUint(count, 10)
		}
		if data = data[size+n:]; kind&sumHasParts != 0 && count == uint64(len(version.Parts)) && len(data) >= len(version.Parts)*size {
			for i := range version.Parts {
				version.Parts[i].Checksum = checksum.Encode(data[i*size:][:size])
			}
		}
	}
	version.Checksum = sum
}
