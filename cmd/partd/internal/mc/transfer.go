package mc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/sse"
)

const (
	// parallelTransfers run at once. Each holds one part in memory if it copies between servers.
	parallelTransfers = 4
	// maxFailures ends a command whose transfers keep failing.
	maxFailures = 10

	minPartSize       = 16 << 20
	maxParts          = 10000
	maxServerSideCopy = 5 << 30
	abortTimeout      = 10 * time.Second
)

// transfer copies an entry to a name in a folder.
type transfer struct {
	from   entry
	folder location
	name   string
}

func (t transfer) to() location { return t.folder.join(t.name) }

// transferAll runs the transfers, and adds header to the objects that they store.
func (s *session) transferAll(ctx context.Context, transfers []transfer, header http.Header) error {
	var mu sync.Mutex
	var errs []error
	var group errgroup.Group
	group.SetLimit(parallelTransfers)
	for i, t := range transfers {
		mu.Lock()
		stop := len(errs) >= maxFailures || ctx.Err() != nil
		if stop {
			errs = append(errs, fmt.Errorf("stopped before the last %d of %d copies", len(transfers)-i, len(transfers)))
		}
		mu.Unlock()
		if stop {
			break
		}
		group.Go(func() error {
			if err := t.run(ctx, header); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, t.to().failed("copy "+t.from.String()+" to", err))
				return nil
			}
			s.printCopied(t)
			return nil
		})
	}
	_ = group.Wait() // the errors are in errs
	return errors.Join(errs...)
}

func (s *session) printCopied(t transfer) {
	s.printf(fields{"source": t.from.String(), "target": t.to().String(), "size": t.from.size}, "`%s` -> `%s`", t.from, t.to())
}

func (t transfer) run(ctx context.Context, header http.Header) error {
	switch to := t.to(); {
	case to.isLocal():
		return inFolder(t.folder, t.name, func(root *os.Root, name string) error { return download(ctx, t.from, root, name) })
	case to.key() == "":
		return errors.New("the target names no bucket")
	case t.from.isFolder():
		return to.putFolder(ctx)
	case t.from.isLocal():
		return uploadFile(ctx, t.from.path, to, header)
	default:
		return copyObject(ctx, t.from.location, to, header)
	}
}

func download(ctx context.Context, from entry, root *os.Root, name string) error {
	if from.isFolder() {
		return root.MkdirAll(name, 0o777)
	}
	out, err := from.GetObject(ctx, &s3.GetObjectInput{Bucket: new(from.bucket()), Key: new(from.key())})
	if err != nil {
		return err
	}
	defer out.Body.Close()
	if err := root.MkdirAll(path.Dir(name), 0o777); err != nil {
		return err
	}
	return replaceFile(root, name, 0o666, func(f *os.File) error {
		_, err := io.Copy(f, out.Body)
		return err
	})
}

func uploadFile(ctx context.Context, name string, to location, header http.Header) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	metadata := http.Header{"Content-Type": {contentType(name)}}
	maps.Copy(metadata, header)
	return to.upload(ctx, info.Size(), metadata, func(offset, length int64) (io.ReadSeeker, error) {
		return io.NewSectionReader(f, offset, length), nil
	})
}

// copyObject lets the server copy an object if it can, and else passes the data through.
func copyObject(ctx context.Context, from, to location, header http.Header) error {
	source, metadata, err := from.head(ctx)
	if err != nil {
		return err
	}
	maps.Copy(metadata, header)
	etag := new(`"` + source.etag + `"`) // the parts and the metadata must be of one object
	if from.name == to.name && source.size <= maxServerSideCopy {
		in := &s3.CopyObjectInput{
			Bucket: new(to.bucket()), Key: new(to.key()), CopySourceIfMatch: etag, MetadataDirective: types.MetadataDirectiveReplace,
			CopySource: new(strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(from.path))),
		}
		if header.Get("X-Amz-Tagging") != "" {
			in.TaggingDirective = types.TaggingDirectiveReplace
		}
		_, err := to.CopyObject(ctx, in, withHeaders(metadata))
		return err
	}
	if s3header.AsksToExtract(metadata) && !s3header.AsksToExtract(header) {
		metadata.Del(s3header.AutoExtract) // the upload would be refused, or extracted by MinIO
	}
	inheritEncryption(ctx, source, to, metadata)
	return to.upload(ctx, source.size, metadata, func(offset, length int64) (io.ReadSeeker, error) {
		part := make([]byte, length) // a retry needs it again
		if length == 0 {
			return bytes.NewReader(part), nil
		}
		out, err := from.GetObject(ctx, &s3.GetObjectInput{
			Bucket: new(from.bucket()), Key: new(from.key()), IfMatch: etag, Range: new(fmt.Sprintf("bytes=%d-%d", offset, offset+length-1)),
		})
		if err != nil {
			return nil, err
		}
		defer out.Body.Close()
		_, err = io.ReadFull(out.Body, part)
		return bytes.NewReader(part), err
	})
}

// inheritEncryption adds the headers that keep an uploaded copy encrypted, unless the command or the target's bucket
// chooses an encryption. Another server has other KMS keys, so it uses its default key.
func inheritEncryption(ctx context.Context, source entry, to location, header http.Header) {
	if source.encryption == "" || header.Get(sse.AlgorithmHeader) != "" || to.encryptsByDefault(ctx) {
		return
	}
	m := sse.Mode{Algorithm: sse.S3}
	if source.encryption != string(sse.S3) {
		m.Algorithm = sse.KMS
	}
	if source.name == to.name {
		m.KeyID = source.kmsKey
	}
	m.SetHeader(header)
}

// encryptsByDefault reports whether the bucket of l is known to have default encryption.
func (l location) encryptsByDefault(ctx context.Context) bool {
	out, err := l.GetBucketEncryption(ctx, &s3.GetBucketEncryptionInput{Bucket: new(l.bucket())})
	if err != nil || out.ServerSideEncryptionConfiguration == nil {
		return false
	}
	return slices.ContainsFunc(out.ServerSideEncryptionConfiguration.Rules, func(r types.ServerSideEncryptionRule) bool {
		return r.ApplyServerSideEncryptionByDefault != nil
	})
}

// section returns a range of the data to upload.
type section func(offset, length int64) (io.ReadSeeker, error)

// upload stores an object at l, in parts if it is large.
func (l location) upload(ctx context.Context, size int64, metadata http.Header, read section) error {
	bucket, key := new(l.bucket()), new(l.key())
	if size <= minPartSize {
		body, err := read(0, size)
		if err == nil {
			_, err = l.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: body}, withHeaders(metadata))
		}
		return err
	}
	created, err := l.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: key}, withHeaders(metadata))
	if err != nil {
		return err
	}
	if err = l.uploadParts(ctx, created.UploadId, size, read); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_, _ = l.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: bucket, Key: key, UploadId: created.UploadId}) // err says more
	}
	return err
}

func (l location) uploadParts(ctx context.Context, id *string, size int64, read section) error {
	bucket, key := new(l.bucket()), new(l.key())
	partSize := (size/(maxParts*minPartSize) + 1) * minPartSize
	var parts []types.CompletedPart
	for offset := int64(0); offset < size; offset += partSize {
		body, err := read(offset, min(partSize, size-offset))
		if err != nil {
			return err
		}
		number := new(int32(len(parts) + 1))
		out, err := l.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: key, UploadId: id, PartNumber: number, Body: body})
		if err != nil {
			return err
		}
		parts = append(parts, types.CompletedPart{PartNumber: number, ETag: out.ETag})
	}
	_, err := l.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: bucket, Key: key, UploadId: id, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	return err
}
