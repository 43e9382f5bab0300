package s3

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/transfer/replica"
)

// route is one way to reach one operation.
type route struct {
	op     string // as S3 calls it; in metrics, logs and docs/reference/s3.md
	level  level
	method string                             // "": any
	params string                             // sub-resources of the operation, blank-separated; one must be present
	header string                             // a header that must be present; "Name: prefix" asks for the value too
	action policy.Action                      // for ownership, ACLs and QingStor policies
	names  policy.S3Actions                   // that S3 policies must allow; rights.go adds those that depend on the request
	serve  func(*call, context.Context) error // nil if not implemented
}

// sets reports whether the operation changes a setting of a bucket. A write to a replica changes objects.
func (r *route) sets() bool {
	return r.level == bucketLevel && r.action == policy.ManageBucket && r.params != "" && r.params != replica.Parameter && r.method != http.MethodGet
}

// routes is every operation of the dialect. The first row that matches a request
// wins. A row matches only a request whose sub-resources it all names, so a PUT of a
// document that we do not know can never replace an object.
var routes = []route{
	{"ListenNotification", serviceLevel, "GET", eventsParameter, "", policy.ListBuckets, policy.S3(policy.S3ListenNotification), (*call).listen},
	{"ListBuckets", serviceLevel, "GET", "", "", policy.ListBuckets, policy.S3(policy.S3ListAllMyBuckets), (*call).listBuckets},
	{"SecurityTokenService", serviceLevel, "POST", "", "", policy.Public, policy.S3(), (*call).misdirectedSTS},

	{"GetBucketLocation", bucketLevel, "GET", "location", "", policy.HeadBucket, policy.S3(policy.S3GetBucketLocation), (*call).getLocation},
	{"ListMultipartUploads", bucketLevel, "GET", "uploads", "", policy.ListUploads, policy.S3(policy.S3ListBucketMultipartUploads), (*call).listUploads},
	{"ListObjectVersions", bucketLevel, "GET", "versions", "", policy.ListVersions, policy.S3(policy.S3ListBucketVersions), (*call).listVersions},
	{"ListObjectsV2", bucketLevel, "GET", "list-type", "", policy.ListObjects, policy.S3(policy.S3ListBucket), (*call).listObjectsV2},
	{"DeleteObjects", bucketLevel, "POST", "delete", "", policy.DeleteObjects, policy.S3(), (*call).deleteObjects},
	{"GetBucketAcl", bucketLevel, "GET", "acl", "", policy.ManageBucket, policy.S3(policy.S3GetBucketAcl), (*call).getBucketACL},
	{"PutBucketAcl", bucketLevel, "PUT", "acl", "", policy.ManageBucket, policy.S3(policy.S3PutBucketAcl), (*call).putBucketACL},
	{"GetBucketVersioning", bucketLevel, "GET", "versioning", "", policy.ManageBucket, policy.S3(policy.S3GetBucketVersioning), (*call).getVersioning},
	{"PutBucketVersioning", bucketLevel, "PUT", "versioning", "", policy.ManageBucket, policy.S3(policy.S3PutBucketVersioning), (*call).putVersioning},
	{"GetBucketRequestPayment", bucketLevel, "GET", "requestPayment", "", policy.ManageBucket, policy.S3(policy.S3GetBucketRequestPayment), (*call).getFixed},
	{"PutBucketRequestPayment", bucketLevel, "PUT", "requestPayment", "", policy.ManageBucket, policy.S3(policy.S3PutBucketRequestPayment), (*call).putFixed},
	{"GetBucketAccelerateConfiguration", bucketLevel, "GET", "accelerate", "", policy.ManageBucket, policy.S3(policy.S3GetAccelerateConfiguration), (*call).getFixed},
	{"PutBucketAccelerateConfiguration", bucketLevel, "PUT", "accelerate", "", policy.ManageBucket, policy.S3(policy.S3PutAccelerateConfiguration), (*call).putFixed},
	{"GetBucketLogging", bucketLevel, "GET", "logging", "", policy.ManageBucket, policy.S3(policy.S3GetBucketLogging), (*call).getLogging},
	{"PutBucketLogging", bucketLevel, "PUT", "logging", "", policy.ManageBucket, policy.S3(policy.S3PutBucketLogging), (*call).putLogging},
	{"GetBucketNotificationConfiguration", bucketLevel, "GET", "notification", "", policy.ManageBucket, policy.S3(policy.S3GetBucketNotification), (*call).getNotification},
	{"PutBucketNotificationConfiguration", bucketLevel, "PUT", "notification", "", policy.ManageBucket, policy.S3(policy.S3PutBucketNotification), (*call).putNotification},
	{"ListenBucketNotification", bucketLevel, "GET", eventsParameter, "", policy.ManageBucket, policy.S3(policy.S3ListenBucketNotification), (*call).listen},
	{"GetBucketOwnershipControls", bucketLevel, "GET", "ownershipControls", "", policy.ManageBucket, policy.S3(policy.S3GetBucketOwnershipControls), (*call).getOwnership},
	{"PutBucketOwnershipControls", bucketLevel, "PUT", "ownershipControls", "", policy.ManageBucket, policy.S3(policy.S3PutBucketOwnershipControls), (*call).putOwnership},
	{"DeleteBucketOwnershipControls", bucketLevel, "DELETE", "ownershipControls", "", policy.ManageBucket, policy.S3(policy.S3PutBucketOwnershipControls), (*call).deleteOwnership},
	{"GetBucketPolicy", bucketLevel, "GET", "policy", "", policy.ManageBucket, policy.S3(policy.S3GetBucketPolicy), (*call).getPolicy},
	{"PutBucketPolicy", bucketLevel, "PUT", "policy", "", policy.ManageBucket, policy.S3(policy.S3PutBucketPolicy), (*call).putPolicy},
	{"DeleteBucketPolicy", bucketLevel, "DELETE", "policy", "", policy.ManageBucket, policy.S3(policy.S3DeleteBucketPolicy), (*call).deleteSetting},
	{"GetBucketCors", bucketLevel, "GET", "cors", "", policy.ManageBucket, policy.S3(policy.S3GetBucketCORS), (*call).getCORS},
	{"PutBucketCors", bucketLevel, "PUT", "cors", "", policy.ManageBucket, policy.S3(policy.S3PutBucketCORS), (*call).putCORS},
	{"DeleteBucketCors", bucketLevel, "DELETE", "cors", "", policy.ManageBucket, policy.S3(policy.S3PutBucketCORS), (*call).deleteSetting},
	{"GetBucketLifecycleConfiguration", bucketLevel, "GET", "lifecycle", "", policy.ManageBucket, policy.S3(policy.S3GetLifecycleConfiguration), (*call).getLifecycle},
	{"PutBucketLifecycleConfiguration", bucketLevel, "PUT", "lifecycle", "", policy.ManageBucket, policy.S3(policy.S3PutLifecycleConfiguration), (*call).putLifecycle},
	{"DeleteBucketLifecycleConfiguration", bucketLevel, "DELETE", "lifecycle", "", policy.ManageBucket, policy.S3(policy.S3PutLifecycleConfiguration), (*call).deleteSetting},
	{"GetBucketTagging", bucketLevel, "GET", "tagging", "", policy.ManageBucket, policy.S3(policy.S3GetBucketTagging), (*call).getBucketTags},
	{"PutBucketTagging", bucketLevel, "PUT", "tagging", "", policy.ManageBucket, policy.S3(policy.S3PutBucketTagging), (*call).putBucketTags},
	{"DeleteBucketTagging", bucketLevel, "DELETE", "tagging", "", policy.ManageBucket, policy.S3(policy.S3PutBucketTagging), (*call).deleteSetting},
	{"GetBucketEncryption", bucketLevel, "GET", "encryption", "", policy.ManageBucket, policy.S3(policy.S3GetEncryptionConfiguration), (*call).getEncryption},
	{"PutBucketEncryption", bucketLevel, "PUT", "encryption", "", policy.ManageBucket, policy.S3(policy.S3PutEncryptionConfiguration), (*call).putEncryption},
	{"DeleteBucketEncryption", bucketLevel, "DELETE", "encryption", "", policy.ManageBucket, policy.S3(policy.S3PutEncryptionConfiguration), (*call).deleteEncryption},
	{"GetPublicAccessBlock", bucketLevel, "GET", "publicAccessBlock", "", policy.ManageBucket, policy.S3(policy.S3GetBucketPublicAccessBlock), (*call).getPublicAccess},
	{"PutPublicAccessBlock", bucketLevel, "PUT", "publicAccessBlock", "", policy.ManageBucket, policy.S3(policy.S3PutBucketPublicAccessBlock), (*call).putPublicAccess},
	{"DeletePublicAccessBlock", bucketLevel, "DELETE", "publicAccessBlock", "", policy.ManageBucket, policy.S3(policy.S3PutBucketPublicAccessBlock), (*call).deleteSetting},
	{"GetBucketReplication", bucketLevel, "GET", "replication", "", policy.ManageBucket, policy.S3(policy.S3GetReplicationConfiguration), (*call).getReplication},
	{"PutBucketReplication", bucketLevel, "PUT", "replication", "", policy.ManageBucket, policy.S3(policy.S3PutReplicationConfiguration), (*call).putReplication},
	{"DeleteBucketReplication", bucketLevel, "DELETE", "replication", "", policy.ManageBucket, policy.S3(policy.S3PutReplicationConfiguration), (*call).deleteReplication},
	{"GetBucketWebsite", bucketLevel, "GET", "website", "", policy.ManageBucket, policy.S3(policy.S3GetBucketWebsite), (*call).getWebsite},
	{"PutBucketWebsite", bucketLevel, "PUT", "website", "", policy.ManageBucket, policy.S3(policy.S3PutBucketWebsite), (*call).putWebsite},
	{"DeleteBucketWebsite", bucketLevel, "DELETE", "website", "", policy.ManageBucket, policy.S3(policy.S3DeleteBucketWebsite), (*call).deleteSetting},
	{"GetBucketPolicyStatus", bucketLevel, "GET", "policyStatus", "", policy.ManageBucket, policy.S3(policy.S3GetBucketPolicyStatus), (*call).getPolicyStatus},
	{"GetObjectLockConfiguration", bucketLevel, "GET", "object-lock", "", policy.ManageBucket, policy.S3(policy.S3GetBucketObjectLockConfiguration), (*call).getLockConfiguration},
	{"PutObjectLockConfiguration", bucketLevel, "PUT", "object-lock", "", policy.ManageBucket, policy.S3(policy.S3PutBucketObjectLockConfiguration), (*call).putLockConfiguration},
	{"ListReplica", bucketLevel, "GET", replica.Parameter, "", policy.ManageBucket, policy.S3(policy.S3ReplicateObject), (*call).serveReplica},
	{"WriteReplica", bucketLevel, "POST", replica.Parameter, "", policy.ManageBucket, policy.S3(policy.S3ReplicateObject), (*call).serveReplica},
	{"CreateSession", bucketLevel, "GET", "session", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"BucketAnalytics", bucketLevel, "", "analytics inventory metrics intelligent-tiering abac", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"MinIOReplication", bucketLevel, "", minioReplication, "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"MinIOInventory", bucketLevel, "", "minio-inventory", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"MinIOQoS", bucketLevel, "", "qos qos-metrics", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"BucketMetadata", bucketLevel, "", "metadataAnnotationTable metadataConfiguration metadataInventoryTable metadataJournalTable metadataTable", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"PostObject", bucketLevel, "POST", "", "Content-Type: multipart/form-data", policy.Public, policy.S3(), (*call).postObject},
	{"ListObjects", bucketLevel, "GET", "", "", policy.ListObjects, policy.S3(policy.S3ListBucket), (*call).listObjects},
	{"HeadBucket", bucketLevel, "HEAD", "", "", policy.HeadBucket, policy.S3(policy.S3ListBucket), (*call).headBucket},
	{"CreateBucket", bucketLevel, "PUT", "", "", policy.CreateBucket, policy.S3(policy.S3CreateBucket), (*call).createBucket},
	{"DeleteBucket", bucketLevel, "DELETE", "", "", policy.ManageBucket, policy.S3(policy.S3DeleteBucket), (*call).deleteBucket},
	{"OptionsBucket", bucketLevel, "OPTIONS", "", "", policy.Public, policy.S3(), (*call).answerOptions},

	{"CreateMultipartUpload", objectLevel, "POST", "uploads", "", policy.CreateUpload, policy.S3(policy.S3PutObject), (*call).createUpload},
	{"CompleteMultipartUpload", objectLevel, "POST", "uploadId", "", policy.CompleteUpload, policy.S3(policy.S3PutObject), (*call).completeUpload},
	{"UploadPartCopy", objectLevel, "PUT", "uploadId partNumber", copySource, policy.UploadPart, policy.S3(policy.S3PutObject), (*call).copyPart},
	{"UploadPart", objectLevel, "PUT", "uploadId partNumber", "", policy.UploadPart, policy.S3(policy.S3PutObject), (*call).uploadPart},
	{"ListParts", objectLevel, "GET", "uploadId", "", policy.ListParts, policy.S3(policy.S3ListMultipartUploadParts), (*call).listParts},
	{"AbortMultipartUpload", objectLevel, "DELETE", "uploadId", "", policy.AbortUpload, policy.S3(policy.S3AbortMultipartUpload), (*call).abortUpload},
	{"GetObjectAcl", objectLevel, "GET", "acl", "", policy.ManageBucket, policy.S3(policy.S3GetObjectAcl), (*call).getObjectACL},
	{"PutObjectAcl", objectLevel, "PUT", "acl", "", policy.ManageBucket, policy.S3(policy.S3PutObjectAcl), (*call).putObjectACL},
	{"GetObjectTagging", objectLevel, "GET", "tagging", "", policy.ReadTags, policy.S3(policy.S3GetObjectTagging), (*call).getObjectTags},
	{"PutObjectTagging", objectLevel, "PUT", "tagging", "", policy.WriteTags, policy.S3(policy.S3PutObjectTagging), (*call).putObjectTags},
	{"DeleteObjectTagging", objectLevel, "DELETE", "tagging", "", policy.WriteTags, policy.S3(policy.S3DeleteObjectTagging), (*call).deleteObjectTags},
	{"GetObjectAttributes", objectLevel, "GET", "attributes", "", policy.ReadAttributes, policy.S3(policy.S3GetObjectAttributes, policy.S3GetObject), (*call).getAttributes},
	{"RestoreObject", objectLevel, "POST", "restore", "", policy.CreateObject, policy.S3(policy.S3RestoreObject), (*call).restore},
	{"SelectObjectContent", objectLevel, "POST", "select select-type", "", policy.GetObject, policy.S3(policy.S3GetObject), nil},
	{"GetObjectRetention", objectLevel, "GET", "retention", "", policy.ManageBucket, policy.S3(policy.S3GetObjectRetention), (*call).getRetention},
	{"PutObjectRetention", objectLevel, "PUT", "retention", "", policy.ManageBucket, policy.S3(policy.S3PutObjectRetention), (*call).putRetention},
	{"GetObjectLegalHold", objectLevel, "GET", "legal-hold", "", policy.ManageBucket, policy.S3(policy.S3GetObjectLegalHold), (*call).getLegalHold},
	{"PutObjectLegalHold", objectLevel, "PUT", "legal-hold", "", policy.ManageBucket, policy.S3(policy.S3PutObjectLegalHold), (*call).putLegalHold},
	{"RenameObject", objectLevel, "PUT", "renameObject", "", policy.MoveObject, policy.S3(policy.S3PutObject), (*call).renameObject},
	{"ObjectSpecials", objectLevel, "", "annotation encryption torrent", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), nil},
	{"MinIOLambda", objectLevel, "", "lambdaArn", "", policy.GetObject, policy.S3(policy.S3GetObject), nil},
	{"CopyObject", objectLevel, "PUT", "", copySource, policy.CreateObject, policy.S3(policy.S3PutObject), (*call).copyObject},
	{"PutObject", objectLevel, "PUT", "", "", policy.CreateObject, policy.S3(policy.S3PutObject), (*call).putObject},
	{"GetObject", objectLevel, "GET", "", "", policy.GetObject, policy.S3(policy.S3GetObject), (*call).getObject},
	{"HeadObject", objectLevel, "HEAD", "", "", policy.HeadObject, policy.S3(policy.S3GetObject), (*call).headObject},
	{"DeleteObject", objectLevel, "DELETE", "", "", policy.DeleteObject, policy.S3(policy.S3DeleteObject), (*call).deleteObject},
	{"OptionsObject", objectLevel, "OPTIONS", "", "", policy.Public, policy.S3(), (*call).answerOptions},
}

// subResources name an operation or what it works on, as opposed to parameters that
// only shape an answer. All of S3's and MinIO's are here, so that none falls through.
var subResources = strings.Fields(`abac accelerate acl analytics annotation attributes cors delete encryption
	intelligent-tiering inventory legal-hold lifecycle list-type location logging metadataAnnotationTable
	metadataConfiguration metadataInventoryTable metadataJournalTable metadataTable metrics notification object-lock
	ownershipControls partNumber partstore-replica policy policyStatus publicAccessBlock renameObject replication
	requestPayment restore retention select select-type session tagging torrent uploadId uploads versioning versions website
	lambdaArn minio-inventory qos qos-metrics ` + minioReplication)

const minioReplication = "replication-check replication-metrics replication-reset replication-reset-cancel replication-reset-status"

// dispatch finds the route of a request. It returns errMethodNotAllowed if none matches.
func dispatch(method string, l level, q query, h http.Header) (*route, error) {
	for i := range routes {
		if r := &routes[i]; r.level == l && (r.method == method || r.method == "") && r.matches(method, q, h) {
			return r, nil
		}
	}
	return nil, errMethodNotAllowed
}

func (r *route) matches(method string, q query, h http.Header) bool {
	if method == http.MethodOptions {
		return r.method == method // a preflight can be for any request
	}
	own := strings.Fields(r.params)
	reads := method == http.MethodGet || method == http.MethodHead
	for name := range q {
		ofAnswer := name == "partNumber" && reads
		if slices.Contains(subResources, name) && !ofAnswer && !slices.Contains(own, name) {
			return false
		}
	}
	return (len(own) == 0 || slices.ContainsFunc(own, q.has)) && api.HasHeader(h, r.header)
}

// allowedMethods is the Allow header of a 405.
func allowedMethods(l level) string {
	var methods []string
	for _, r := range routes {
		if r.level == l && r.method != "" && !slices.Contains(methods, r.method) {
			methods = append(methods, r.method)
		}
	}
	return strings.Join(methods, ", ")
}
