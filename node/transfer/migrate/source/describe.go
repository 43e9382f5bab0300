package source

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

// keptClasses are the storage classes that the S3 API accepts besides STANDARD.
var keptClasses = []string{object.InfrequentAccess, "REDUCED_REDUNDANCY", "ONEZONE_IA", "INTELLIGENT_TIERING"}

// Facts are what the source says about a version beyond its listing.
type Facts struct {
	metadata.Description
	SSE       sse.Mode // at the source; it is not validated
	Encrypted bool     // SSE.Encrypts(), so its ETag need not be an MD5

	// UnreliableChecksum says that a mismatch of both the checksum and the ETag does not show damage. MinIO's
	// CopyObject computes the checksum from the compressed data, and further copies inherit it. With SSE-KMS the
	// ETag is no MD5, but MinIO authenticates the data as it decrypts it.
	UnreliableChecksum bool
}

// Describe returns the facts of a stub. If the stub is described already, it does not ask for its tags and lock.
func (b Bucket) Describe(ctx context.Context, stub metadata.Object) (f Facts, err error) {
	h, err := b.headers(ctx, stub)
	if err != nil {
		return f, err
	}
	f = factsOf(h, stub)
	f.Headers = attributes(h)
	if stub.Stub == metadata.StubDescribed {
		return f, nil
	}
	if f.Tags, err = b.tags(ctx, stub, h); err != nil {
		return f, err
	}
	f.Lock, err = b.lock(ctx, stub, h)
	return f, err
}

// Preview returns only the checksum and the encryption of a stub. It returns no facts unless the source
// is inside this process, where the request is cheap enough to accompany each read of a client.
func (b Bucket) Preview(ctx context.Context, stub metadata.Object) (f Facts, err error) {
	if !b.client.Local() {
		return f, nil
	}
	h, err := b.headers(ctx, stub)
	return factsOf(h, stub), err
}

// Encryption returns the encryption of a stub at the source.
func (b Bucket) Encryption(ctx context.Context, stub metadata.Object) (sse.Mode, error) {
	h, err := b.headers(ctx, stub)
	return encryption(h), err
}

// factsOf returns the checksum and the encryption in a response.
func factsOf(h http.Header, stub metadata.Object) Facts {
	m := encryption(h)
	f := Facts{Description: metadata.Description{Checksum: checksumOf(h, stub)}, SSE: m, Encrypted: m.Encrypts()}
	f.UnreliableChecksum = m.IsKMS() && PartCount(stub) == 0 && isMinIO(h)
	return f
}

// minioHostID matches MinIO's X-Amz-Id-2, which identifies it behind a proxy that replaces the Server header.
var minioHostID = regexp.MustCompile(`^[0-9a-f]{64}$`)

// isMinIO reports whether a response is from MinIO or, for an encrypted object, from its volume.
func isMinIO(h http.Header) bool {
	return strings.HasPrefix(h.Get("Server"), "MinIO") || minioHostID.MatchString(h.Get("X-Amz-Id-2")) || h.Get(miniovolume.HeaderDetectsDamage) == "true"
}

// headers falls back to GET, because the response to HEAD has no error message, and because some
// stores ignore the version ID of a HEAD.
func (b Bucket) headers(ctx context.Context, stub metadata.Object) (http.Header, error) {
	r := b.about(stub)
	r.head = true
	r.header.Set("X-Amz-Checksum-Mode", "ENABLED")
	resp, err := b.readStored(ctx, stub, r)
	if err == nil {
		defer resp.Body.Close()
		if b.same(resp, stub) == nil {
			return resp.Header, nil
		}
	} else if remote.Status(err) == 0 {
		return nil, err
	}
	r.head = false
	whole, err := b.get(ctx, stub, r)
	if err != nil {
		return nil, err
	}
	return whole.Header, whole.Body.Close()
}

// DetectsDamage reports whether the source is a MinIO volume that verifies the data of a stub as it reads it.
func (b Bucket) DetectsDamage(ctx context.Context, stub metadata.Object) bool {
	h, err := b.headers(ctx, stub)
	return err == nil && h.Get(miniovolume.HeaderDetectsDamage) == "true"
}

// encryption takes aws:kms:dsse for SSE-KMS, and any other unknown algorithm for SSE-S3.
func encryption(h http.Header) sse.Mode {
	switch m, _ := sse.FromHeader(h); { // object.Service.MigratedSSE drops what is not valid
	case sse.ReportsKMS(h):
		m.Algorithm = sse.KMS
		return m
	case m.Encrypts():
		return sse.Mode{Algorithm: sse.S3}
	}
	return sse.Mode{}
}

func attributes(h http.Header) metadata.Headers {
	kept := object.Attributes{}
	for _, name := range s3header.Stored {
		if value := strings.Join(h.Values(name), ","); value != "" {
			kept[name] = value
		}
	}
	for header, values := range h {
		if name, ok := strings.CutPrefix(header, "X-Amz-Meta-"); ok && name != "" {
			kept.SetUser(strings.ToLower(name), strings.Join(values, ","))
		}
	}
	if class := h.Get("X-Amz-Storage-Class"); slices.Contains(keptClasses, class) {
		kept.SetStorageClass(class)
	}
	return metadata.Headers(kept)
}

// checksumOf leaves out the checksum of a multipart object if the source does not say of which type it is.
func checksumOf(h http.Header, stub metadata.Object) metadata.Checksum {
	kind := h.Get("X-Amz-Checksum-Type")
	for a := checksum.CRC32; a.Known(); a++ {
		text, _, counted := strings.Cut(h.Get("X-Amz-Checksum-"+a.String()), "-")
		sum, ok := a.Decode(text)
		switch {
		case !ok:
		case counted || kind == "COMPOSITE":
			return metadata.Checksum{Algorithm: a, Composite: true, Sum: sum}
		case kind == "FULL_OBJECT" || PartCount(stub) == 0:
			return metadata.Checksum{Algorithm: a, Sum: sum}
		}
	}
	return metadata.Checksum{}
}

// tags always asks, because a source leaves out the tag count if the credentials may not read tags.
func (b Bucket) tags(ctx context.Context, stub metadata.Object, h http.Header) (metadata.Tags, error) {
	var document struct {
		Tags []struct{ Key, Value string } `xml:"TagSet>Tag"`
	}
	if err := b.setting(ctx, "tagging", request{key: stub.Key, query: b.about(stub).query}, &document); err != nil {
		return nil, err
	}
	if n, _ := strconv.Atoi(h.Get("X-Amz-Tagging-Count")); n > len(document.Tags) {
		return nil, failedf("the object has %d tags, but GET ?tagging returned %d", n, len(document.Tags))
	}
	tags := metadata.Tags{}
	for _, t := range document.Tags {
		tags[t.Key] = t.Value
	}
	return tags, nil
}

// lock asks for what the headers lack, because a source leaves them out if the credentials may not read locks.
func (b Bucket) lock(ctx context.Context, stub metadata.Object, h http.Header) (l metadata.Lock, err error) {
	if !b.Locked {
		return l, nil
	}
	retention := struct{ Mode, RetainUntilDate string }{h.Get("X-Amz-Object-Lock-Mode"), h.Get("X-Amz-Object-Lock-Retain-Until-Date")}
	hold := struct{ Status string }{h.Get("X-Amz-Object-Lock-Legal-Hold")}
	if retention.Mode == "" {
		err = b.setting(ctx, "retention", request{key: stub.Key, query: b.about(stub).query}, &retention)
	}
	if hold.Status == "" && err == nil {
		err = b.setting(ctx, "legal-hold", request{key: stub.Key, query: b.about(stub).query}, &hold)
	}
	if err != nil {
		return l, err
	}
	if retention.Mode != "" {
		until, err := time.Parse(time.RFC3339, retention.RetainUntilDate)
		if l.Mode, l.Until = lockModes[strings.ToUpper(retention.Mode)], until.UTC(); err != nil || !l.Retention.Valid() {
			return l, failedf("the retention is not valid: %.40q until %.40q", retention.Mode, retention.RetainUntilDate)
		}
	}
	switch strings.ToUpper(hold.Status) {
	case "":
	case "ON":
		l.Hold = metadata.HoldOn
	case "OFF":
		l.Hold = metadata.HoldOff
	default:
		return l, failedf("the legal hold is not valid: %.40q", hold.Status)
	}
	return l, nil
}

// Tags returns the tags of a version whose HEAD response had the headers h. A store without tagging has none.
func (b Bucket) Tags(ctx context.Context, o metadata.Object, h http.Header) (metadata.Tags, error) {
	return b.tags(ctx, o, h)
}

// Lock is Tags for the retention and the legal hold. It does not depend on Locked.
func (b Bucket) Lock(ctx context.Context, o metadata.Object, h http.Header) (metadata.Lock, error) {
	b.Locked = true
	return b.lock(ctx, o, h)
}
