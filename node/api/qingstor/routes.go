package qingstor

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
)

// route is one way to reach one operation.
type route struct {
	op     string // in metrics, logs and docs/reference/qingstor.md
	level  level
	method string
	params string           // sub-resources of the operation, blank-separated; one must be present
	header string           // a header that must be present; "Name: prefix" asks for the value too
	action policy.Action    // for ownership, ACLs and QingStor policies
	names  policy.S3Actions // that S3 policies must allow; rights.go adds those that depend on the request
	serve  func(*call, context.Context) error
}

// sets reports whether the operation changes a setting of a bucket.
func (r *route) sets() bool {
	return r.level == bucketLevel && r.action == policy.ManageBucket && r.params != "" && r.method != http.MethodGet
}

// routes is every operation of the dialect. The first row that matches a
// request wins. A row matches only a request whose sub-resources it all names,
// so DELETE /bucket?uploads can never delete the bucket.
var routes = []route{
	{"list_locations", serviceLevel, "GET", "location", "", policy.Public, policy.S3(), (*call).listLocations},
	{"list_buckets", serviceLevel, "GET", "", "", policy.ListBuckets, policy.S3(policy.S3ListAllMyBuckets), (*call).listBuckets},

	{"get_bucket_acl", bucketLevel, "GET", "acl", "", policy.ManageBucket, policy.S3(policy.S3GetBucketAcl), (*call).getSetting},
	{"put_bucket_acl", bucketLevel, "PUT", "acl", "", policy.ManageBucket, policy.S3(policy.S3PutBucketAcl), (*call).putSetting},
	{"get_bucket_cors", bucketLevel, "GET", "cors", "", policy.ManageBucket, policy.S3(policy.S3GetBucketCORS), (*call).getSetting},
	{"put_bucket_cors", bucketLevel, "PUT", "cors", "", policy.ManageBucket, policy.S3(policy.S3PutBucketCORS), (*call).putSetting},
	{"delete_bucket_cors", bucketLevel, "DELETE", "cors", "", policy.ManageBucket, policy.S3(policy.S3PutBucketCORS), (*call).deleteSetting},
	{"get_bucket_policy", bucketLevel, "GET", "policy", "", policy.ManageBucket, policy.S3(policy.S3GetBucketPolicy), (*call).getSetting},
	{"put_bucket_policy", bucketLevel, "PUT", "policy", "", policy.ManageBucket, policy.S3(policy.S3PutBucketPolicy), (*call).putSetting},
	{"delete_bucket_policy", bucketLevel, "DELETE", "policy", "", policy.ManageBucket, policy.S3(policy.S3DeleteBucketPolicy), (*call).deleteSetting},
	{"get_bucket_lifecycle", bucketLevel, "GET", "lifecycle", "", policy.ManageBucket, policy.S3(policy.S3GetLifecycleConfiguration), (*call).getSetting},
	{"put_bucket_lifecycle", bucketLevel, "PUT", "lifecycle", "", policy.ManageBucket, policy.S3(policy.S3PutLifecycleConfiguration), (*call).putSetting},
	{"delete_bucket_lifecycle", bucketLevel, "DELETE", "lifecycle", "", policy.ManageBucket, policy.S3(policy.S3PutLifecycleConfiguration), (*call).deleteSetting},
	{"get_bucket_notification", bucketLevel, "GET", "notification", "", policy.ManageBucket, policy.S3(policy.S3GetBucketNotification), (*call).getSetting},
	{"put_bucket_notification", bucketLevel, "PUT", "notification", "", policy.ManageBucket, policy.S3(policy.S3PutBucketNotification), (*call).putNotification},
	{"delete_bucket_notification", bucketLevel, "DELETE", "notification", "", policy.ManageBucket, policy.S3(policy.S3PutBucketNotification), (*call).deleteSetting},
	{"get_bucket_mirror", bucketLevel, "GET", "mirror", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), (*call).getSetting},
	{"put_bucket_mirror", bucketLevel, "PUT", "mirror", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), (*call).putMirror},
	{"delete_bucket_mirror", bucketLevel, "DELETE", "mirror", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), (*call).deleteSetting},
	{"get_bucket_logging", bucketLevel, "GET", "logging", "", policy.ManageBucket, policy.S3(policy.S3GetBucketLogging), (*call).getSetting},
	{"put_bucket_logging", bucketLevel, "PUT", "logging", "", policy.ManageBucket, policy.S3(policy.S3PutBucketLogging), (*call).putLogging},
	{"delete_bucket_logging", bucketLevel, "DELETE", "logging", "", policy.ManageBucket, policy.S3(policy.S3PutBucketLogging), (*call).deleteSetting},
	{"get_bucket_replication", bucketLevel, "GET", "replication", "", policy.ManageBucket, policy.S3(policy.S3GetReplicationConfiguration), (*call).getSetting},
	{"put_bucket_replication", bucketLevel, "PUT", "replication", "", policy.ManageBucket, policy.S3(policy.S3PutReplicationConfiguration), (*call).putReplication},
	{"delete_bucket_replication", bucketLevel, "DELETE", "replication", "", policy.ManageBucket, policy.S3(policy.S3PutReplicationConfiguration), (*call).deleteSetting},
	{"get_bucket_cname", bucketLevel, "GET", "cname", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), (*call).getCNAME},
	{"put_bucket_cname", bucketLevel, "PUT", "cname", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), (*call).putCNAME},
	{"delete_bucket_cname", bucketLevel, "DELETE", "cname", "", policy.ManageBucket, policy.S3(policy.S3ManageBucket), (*call).deleteCNAME},
	{"get_bucket_versioning", bucketLevel, "GET", "versioning", "", policy.ManageBucket, policy.S3(policy.S3GetBucketVersioning), (*call).getVersioning},
	{"put_bucket_versioning", bucketLevel, "PUT", "versioning", "", policy.ManageBucket, policy.S3(policy.S3PutBucketVersioning), (*call).putVersioning},
	{"get_bucket_stats", bucketLevel, "GET", "stats", "", policy.ReadStats, policy.S3(policy.S3GetBucketStats), (*call).getBucketStats},
	{"list_multipart_uploads", bucketLevel, "GET", "uploads", "", policy.ListUploads, policy.S3(policy.S3ListBucketMultipartUploads), (*call).listUploads},
	{"list_object_versions", bucketLevel, "GET", "versions", "", policy.ListVersions, policy.S3(policy.S3ListBucketVersions), (*call).listVersions},
	{"delete_multiple_objects", bucketLevel, "POST", "delete", "", policy.DeleteObjects, policy.S3(), (*call).deleteObjects},
	// The signature of a form is one of its fields, so the caller is not known yet.
	{"post_object", bucketLevel, "POST", "", "Content-Type: multipart/form-data", policy.Public, policy.S3(), (*call).postObject},
	{"put_bucket", bucketLevel, "PUT", "", "", policy.CreateBucket, policy.S3(policy.S3CreateBucket), (*call).putBucket},
	{"list_objects", bucketLevel, "GET", "", "", policy.ListObjects, policy.S3(policy.S3ListBucket), (*call).listObjects},
	{"head_bucket", bucketLevel, "HEAD", "", "", policy.HeadBucket, policy.S3(policy.S3ListBucket), (*call).headBucket},
	{"delete_bucket", bucketLevel, "DELETE", "", "", policy.ManageBucket, policy.S3(policy.S3DeleteBucket), (*call).deleteBucket},
	{"options_bucket", bucketLevel, "OPTIONS", "", "", policy.Public, policy.S3(), (*call).answerOptions},

	{"initiate_multipart_upload", objectLevel, "POST", "uploads", "", policy.CreateUpload, policy.S3(policy.S3PutObject), (*call).initiateUpload},
	{"append_object", objectLevel, "POST", "append position", "", policy.CreateObject, policy.S3(policy.S3PutObject), (*call).appendObject},
	{"complete_multipart_upload", objectLevel, "POST", "upload_id", "", policy.CompleteUpload, policy.S3(policy.S3PutObject), (*call).completeUpload},
	{"copy_part", objectLevel, "PUT", "upload_id part_number", copySource, policy.UploadPart, policy.S3(policy.S3PutObject), (*call).copyPart},
	{"upload_part", objectLevel, "PUT", "upload_id part_number", "", policy.UploadPart, policy.S3(policy.S3PutObject), (*call).uploadPart},
	{"list_parts", objectLevel, "GET", "upload_id", "", policy.ListParts, policy.S3(policy.S3ListMultipartUploadParts), (*call).listParts},
	{"abort_multipart_upload", objectLevel, "DELETE", "upload_id", "", policy.AbortUpload, policy.S3(policy.S3AbortMultipartUpload), (*call).abortUpload},
	{"process_image", objectLevel, "GET", "image", "", policy.GetObject, policy.S3(policy.S3GetObject), (*call).processImage},
	{"get_object_version", objectLevel, "GET", "version_id", "", policy.GetObject, policy.S3(policy.S3GetObjectVersion), (*call).getObject},
	{"head_object_version", objectLevel, "HEAD", "version_id", "", policy.HeadObject, policy.S3(policy.S3GetObjectVersion), (*call).headObject},
	{"delete_object_version", objectLevel, "DELETE", "version_id", "", policy.DeleteObject, policy.S3(policy.S3DeleteObjectVersion), (*call).deleteObject},
	{"copy_object", objectLevel, "PUT", "", copySource, policy.CreateObject, policy.S3(policy.S3PutObject), (*call).copyObject},
	{"move_object", objectLevel, "PUT", "", moveSource, policy.MoveObject, policy.S3(policy.S3PutObject), (*call).moveObject},
	{"fetch_object", objectLevel, "PUT", "", fetchSource, policy.FetchObject, policy.S3(policy.S3PutObject), (*call).fetchObject},
	{"put_object", objectLevel, "PUT", "", "", policy.CreateObject, policy.S3(policy.S3PutObject), (*call).putObject},
	{"get_object", objectLevel, "GET", "", "", policy.GetObject, policy.S3(policy.S3GetObject), (*call).getObject},
	{"head_object", objectLevel, "HEAD", "", "", policy.HeadObject, policy.S3(policy.S3GetObject), (*call).headObject},
	{"delete_object", objectLevel, "DELETE", "", "", policy.DeleteObject, policy.S3(policy.S3DeleteObject), (*call).deleteObject},
	{"options_object", objectLevel, "OPTIONS", "", "", policy.Public, policy.S3(), (*call).answerOptions},
}

// operationParams are the sub-resources that name an operation or what it works
// on, as opposed to those that only shape its answer.
var operationParams = strings.Fields(`acl append cname cors delete image lifecycle
	location logging mirror notification part_number policy position replication
	stats upload_id uploads version_id versioning versions`)

// dispatch finds the route of a request.
func dispatch(method string, l level, q query, h http.Header) (*route, error) {
	for i := range routes {
		if r := &routes[i]; r.level == l && r.method == method && r.matches(q, h) {
			return r, nil
		}
	}
	return nil, errMethodNotAllowed
}

func (r *route) matches(q query, h http.Header) bool {
	if r.method == http.MethodOptions {
		return true // a preflight can be for any request
	}
	own := strings.Fields(r.params)
	for _, p := range q {
		if slices.Contains(operationParams, p.key) && !slices.Contains(own, p.key) {
			return false
		}
	}
	return (len(own) == 0 || slices.ContainsFunc(own, q.has)) && api.HasHeader(h, r.header)
}

// allowedMethods is the Allow header of a 405.
func allowedMethods(l level) string {
	var methods []string
	for _, r := range routes {
		if r.level == l && !slices.Contains(methods, r.method) {
			methods = append(methods, r.method)
		}
	}
	return strings.Join(methods, ", ")
}
