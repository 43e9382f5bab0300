package s3

import (
	"cmp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// This file refuses the headers and form fields of MinIO's SDKs that would otherwise report success for something
// that was not done. MinIO's own operations are in routes.go.

const (
	minioPrefix       = "X-Minio-"
	forceDeleteHeader = "X-Minio-Force-Delete"
	extractHeader     = "X-Minio-Extract"
	rdmaTokenHeader   = "X-Amz-Rdma-Token"
	rdmaReplyHeader   = "X-Amz-Rdma-Reply"

	serverRequestHeader = "X-Minio-Source-Replication-Request"
)

// acceptedOnWrites are the headers with minioPrefix that any write may have.
var acceptedOnWrites = []string{
	forceDeleteHeader,              // see checkForcedDelete; a bucket with objects is never deleted
	"X-Minio-Force-Create",         // an existing bucket is still reported
	extractHeader,                  // on a write, it only asks to index the archive early
	"X-Minio-Source-Proxy-Request", // asks not to pass the request on to another site
}

// acceptedFromServers are also accepted together with the first of them, which marks a request of a MinIO server. Its
// batch replication sends them even to a target that it knows to be another S3 store, and expects no effect there.
var acceptedFromServers = []string{
	serverRequestHeader, "X-Minio-Source-Mtime", "X-Minio-Source-Etag", "X-Minio-Replication-Actual-Object-Size",
	"X-Minio-Source-Replication-Tagging-Timestamp", "X-Minio-Source-Replication-Retention-Timestamp",
	"X-Minio-Source-Replication-Legalhold-Timestamp",
}

func (c *call) checkExtensions() error {
	return cmp.Or(c.checkRDMA(), c.checkSnowball(), c.checkZipRead(), c.checkMinIOWrite())
}

// checkRDMA refuses a request whose data would travel outside HTTP. Such a PUT would store an empty object.
func (c *call) checkRDMA() error {
	if c.r.Header[rdmaTokenHeader] == nil {
		return nil
	}
	c.w.Header().Set(rdmaReplyHeader, "501") // tells the client to fall back to HTTP
	return object.Refuse(signature.NotImplemented, "RDMA (x-amz-rdma-token) is not supported. Transfer the data over HTTP.")
}

// checkSnowball refuses an upload that asks for its archive to be extracted. Stored objects may have that metadata.
// CopyObject, replication and the console only pass it on, and expect no extraction.
func (c *call) checkSnowball() error {
	if !c.describesObject() || !s3header.AsksToExtract(c.r.Header) {
		return nil
	}
	if c.route.header == copySource || c.r.Header[replicate.Header] != nil || c.console != nil {
		return nil
	}
	return object.Refuse(signature.NotImplemented, "Snowball uploads are not supported: the archive would not be extracted. "+
		"Upload each file separately, or omit x-amz-meta-snowball-auto-extract to store the archive itself.")
}

// checkZipRead refuses to read or list the files in a ZIP archive, which would appear not to exist.
func (c *call) checkZipRead() error {
	extracts := api.Reads(c.r) && strings.EqualFold(c.r.Header.Get(extractHeader), "true")
	if !extracts || !strings.Contains(cmp.Or(c.addr.key, c.query["prefix"]), ".zip/") {
		return nil
	}
	return object.Refuse(signature.NotImplemented, "Reading inside a ZIP archive (x-minio-extract) is not supported. Download the archive.")
}

// checkMinIOWrite refuses the headers with which MinIO sets an object's time or ETag, or only pretends to write or delete.
func (c *call) checkMinIOWrite() error {
	if api.Reads(c.r) {
		return nil
	}
	fromServer := c.r.Header[serverRequestHeader] != nil
	for name := range c.r.Header {
		if fromServer && slices.Contains(acceptedFromServers, name) {
			continue
		}
		if strings.HasPrefix(name, minioPrefix) && !slices.Contains(acceptedOnWrites, name) {
			return object.Refuse(signature.NotImplemented, "MinIO's header %.100q is not supported", strings.ToLower(name))
		}
	}
	_, err := c.forcesDelete()
	return err
}

// checkFormExtensions refuses MinIO's form fields, such as the list of keys of a fan-out upload.
func checkFormExtensions(f *front.Form) error {
	for name := range f.Fields {
		if strings.HasPrefix(name, strings.ToLower(minioPrefix)) {
			return object.Refuse(signature.NotImplemented, "MinIO's form field %.100q is not supported", name)
		}
	}
	return nil
}
