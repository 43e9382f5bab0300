package miniovolume

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
)

// minioOwner is the owner that MinIO reports for everything. A migration recognizes MinIO by the
// display name, and translates bucket policies accordingly.
type minioOwner struct{ ID, DisplayName string }

func owner() minioOwner {
	return minioOwner{ID: "02d6176db174dc93cb1b899f7c6078f08654445fe8cf1b6ce98d8855f66bdbf4", DisplayName: "minio"}
}

func (s *s3View) listBuckets(query url.Values) (*http.Response, error) {
	if err := allowOnly(query); err != nil {
		return nil, err
	}
	buckets, err := s.volume.Buckets()
	if err != nil {
		return nil, err
	}
	type entry struct{ Name, CreationDate string }
	result := struct {
		Owner   minioOwner
		Buckets []entry `xml:"Buckets>Bucket"`
	}{Owner: owner()}
	for _, b := range buckets {
		result.Buckets = append(result.Buckets, entry{b.Name, b.Created.UTC().Format(s3Time)})
	}
	return xmlResponse("ListAllMyBucketsResult", result)
}

// storedSetting is a bucket subresource that MinIO stores.
type storedSetting struct {
	document []byte
	// Without a document, the response is a 404 with absentCode, or else an empty element named emptyRoot.
	absentCode, emptyRoot string
}

func storedSettings(b Bucket) map[string]storedSetting {
	return map[string]storedSetting{
		"policy":       {document: b.Policy, absentCode: "NoSuchBucketPolicy"},
		"object-lock":  {document: b.ObjectLock, absentCode: "ObjectLockConfigurationNotFoundError"},
		"lifecycle":    {document: b.Lifecycle, absentCode: "NoSuchLifecycleConfiguration"},
		"encryption":   {document: b.Encryption, absentCode: "ServerSideEncryptionConfigurationNotFoundError"},
		"tagging":      {document: b.Tagging, absentCode: "NoSuchTagSet"},
		"replication":  {document: b.Replication, absentCode: "ReplicationConfigurationNotFoundError"},
		"versioning":   {document: b.Versioning, emptyRoot: "VersioningConfiguration"},
		"notification": {document: b.Notification, emptyRoot: "NotificationConfiguration"},
		"cors":         {absentCode: "NoSuchCORSConfiguration"},
		"website":      {absentCode: "NoSuchWebsiteConfiguration"},
		"location":     {emptyRoot: "LocationConstraint"},
	}
}

// bucketSetting answers HeadBucket and the requests for a bucket's subresources.
func (s *s3View) bucketSetting(method, bucket string, query url.Values) (*http.Response, error) {
	b, err := s.volume.Bucket(bucket)
	switch {
	case err != nil:
		return nil, err
	case len(query) == 0 && method == http.MethodHead:
		return documentResponse("application/xml", nil), nil
	case len(query) != 1:
		return nil, notImplemented("this request; list objects with list-type=2")
	}
	name := slices.Collect(maps.Keys(query))[0]
	setting, known := storedSettings(b)[name]
	switch {
	case !known:
		return nil, allowOnly(query)
	case b.Unreadable != nil: // "not set" could lose versions and locks
		return nil, &s3Error{status: http.StatusUnprocessableEntity, code: CodeUnreadable,
			message: fmt.Sprintf("cannot read the bucket's settings (%s): %v", b.Unreadable.Reason, b.Unreadable.Err)}
	case len(setting.document) > 0 && name == "policy":
		return documentResponse("application/json", setting.document), nil
	case len(setting.document) > 0:
		return documentResponse("application/xml", setting.document), nil
	case setting.absentCode != "":
		return nil, notFound(setting.absentCode, "The bucket does not have this setting.")
	}
	return xmlResponse(setting.emptyRoot, struct{}{})
}
