package clients

import "testing"

// versionedWork is what some of the programs do with versions and locks, by program name.
// aws-cli and boto3 have already created the bucket and uploaded "file" to it.
var versionedWork = map[string]string{
	"aws-cli": `
		api() { aws --endpoint-url "$AWS_ENDPOINT_URL" s3api "$@" --bucket $NAME --output text; }
		api put-bucket-versioning --versioning-configuration Status=Enabled
		api put-object-lock-configuration --object-lock-configuration \
			'ObjectLockEnabled=Enabled,Rule={DefaultRetention={Mode=GOVERNANCE,Days=1}}'
		id=$(api copy-object --key file --copy-source "$NAME/file?versionId=null" --query VersionId)
		marker=$(api delete-object --key file --query VersionId)
		test "$(api list-object-versions --page-size 1 --query '[DeleteMarkers, Versions][].VersionId' | xargs)" = "$marker $id null"
		api delete-object --key file --version-id $id 2>&1 | grep AccessDenied
		test "$(api get-object --key file --version-id $id back --query ObjectLockMode)" = GOVERNANCE
		cmp file back
		api delete-objects --bypass-governance-retention \
			--delete "Objects=[{Key=file,VersionId=$marker},{Key=file,VersionId=$id},{Key=file,VersionId=null}]"
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 rb s3://$NAME`,
	"boto3": `
import io, os
from datetime import datetime, timedelta, timezone
from botocore.exceptions import ClientError
bucket = {"Bucket": os.environ["NAME"]}
file = {**bucket, "Key": "file"}
def refused(code, call, **args):
    try:
        call(**args)
    except ClientError as e:
        assert e.response["Error"]["Code"] == code, e.response
    else:
        raise AssertionError(f"no {code} for {args}")
def read(**args):
    return s3.get_object(**args)["Body"].read()

assert "Status" not in s3.get_bucket_versioning(**bucket)
s3.put_bucket_versioning(**bucket, VersioningConfiguration={"Status": "Enabled"})
second = s3.put_object(**file, Body=b"second")["VersionId"]
marker = s3.delete_object(**file)
assert marker["DeleteMarker"], marker
refused("NoSuchKey", s3.get_object, **file)
refused("MethodNotAllowed", s3.get_object, **file, VersionId=marker["VersionId"])
assert read(**file, VersionId="null") == b"a file"
pages = s3.get_paginator("list_object_versions").paginate(**bucket, PaginationConfig={"PageSize": 1})
listed = [(v["VersionId"], v["IsLatest"]) for page in pages for v in page.get("DeleteMarkers", []) + page.get("Versions", [])]
assert listed == [(marker["VersionId"], True), (second, False), ("null", False)], listed
s3.delete_object(**file, VersionId=marker["VersionId"])
assert read(**file) == b"second"

rules = [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"ExpiredObjectDeleteMarker": True},
          "NoncurrentVersionExpiration": {"NoncurrentDays": 30, "NewerNoncurrentVersions": 3}}]
s3.put_bucket_lifecycle_configuration(**bucket, LifecycleConfiguration={"Rules": rules})
assert s3.get_bucket_lifecycle_configuration(**bucket)["Rules"] == rules

s3.put_object_lock_configuration(**bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
refused("InvalidBucketState", s3.put_bucket_versioning, **bucket, VersioningConfiguration={"Status": "Suspended"})
until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
large = os.urandom(9 << 20)  # a multipart upload
s3.upload_fileobj(io.BytesIO(large), bucket["Bucket"], "large")
first = {**bucket, "Key": "large", "VersionId": s3.head_object(**bucket, Key="large")["VersionId"]}
s3.put_object_retention(**first, Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until})
s3.put_object_legal_hold(**first, LegalHold={"Status": "ON"})
s3.delete_object(**bucket, Key="large")
s3.copy(dict(first), bucket["Bucket"], "large")
assert read(**bucket, Key="large") == large
assert "ObjectLockMode" not in s3.head_object(**bucket, Key="large")
refused("AccessDenied", s3.delete_object, **first, BypassGovernanceRetention=True)
s3.put_object_legal_hold(**first, LegalHold={"Status": "OFF"})
refused("AccessDenied", s3.delete_object, **first)
s3.delete_object(**first, BypassGovernanceRetention=True)
refused("NoSuchVersion", s3.get_object, **first)

locked = s3.put_object(**file, Body=b"locked", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)["VersionId"]
assert s3.head_object(**file)["ObjectLockRetainUntilDate"] == until
refused("AccessDenied", s3.put_object_retention, **file, BypassGovernanceRetention=True,
        Retention={"Mode": "COMPLIANCE", "RetainUntilDate": until - timedelta(hours=1)})
longer = {"Mode": "COMPLIANCE", "RetainUntilDate": until + timedelta(days=1, milliseconds=123)}
s3.put_object_retention(**file, Retention=longer)
assert s3.get_object_retention(**file)["Retention"] == longer
page = s3.list_object_versions(**bucket)
everything = [{"Key": v["Key"], "VersionId": v["VersionId"]} for v in page["Versions"] + page["DeleteMarkers"]]
result = s3.delete_objects(**bucket, Delete={"Objects": everything}, BypassGovernanceRetention=True)
assert [(e["VersionId"], e["Code"]) for e in result["Errors"]] == [(locked, "AccessDenied")], result
assert [v["VersionId"] for v in s3.list_object_versions(**bucket)["Versions"]] == [locked]
assert read(**file) == b"locked"
refused("BucketNotEmpty", s3.delete_bucket, **bucket)`,
	"rclone": `
		rclone mkdir s3:$NAME
		rclone backend versioning s3:$NAME Enabled | grep Enabled
		mkdir -p before/dir after
		echo kept | tee before/kept >after/kept
		echo deleted >'before/dir/a b+c%25'
		rclone copy before s3:$NAME
		echo first >before/changed
		rclone copy before s3:$NAME
		echo the second >after/changed
		echo added >after/added
		rclone sync --checksum after s3:$NAME
		rclone check --download after s3:$NAME

		# An old version has its time in its name, such as changed-v2026-01-31-120000-000.
		versions() { rclone lsf -R --files-only --s3-versions s3:$NAME; }
		test "$(versions | wc -l)" = 5
		old=$(versions | grep ^changed-v)
		rclone copyto --s3-versions s3:$NAME/$old old
		cmp old before/changed
		time=$(echo $old | sed -E 's/changed-v(.{10})-(..)(..)(..)-(...)/\1T\2:\3:\4.\5Z/')
		rclone copy --s3-version-at $time s3:$NAME back
		diff -r before back

		rclone backend cleanup-hidden s3:$NAME
		test "$(versions | sort | xargs)" = "added changed kept"
		rclone check --download after s3:$NAME
		rclone purge s3:$NAME
		rclone lsf s3:$NAME 2>&1 | grep 'not found'`,
}

func TestVersionsAndLocks(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	c := startCluster(t)
	address := spread(t, c.S3Endpoints())
	t.Run("minio-go versions", func(t *testing.T) { minioVersions(t, newMinio(t, c, address)) })
	t.Run("minio-go locks", func(t *testing.T) { minioLocks(t, newMinio(t, c, address)) })
	for _, p := range programs {
		if p.work = versionedWork[p.name]; p.work != "" {
			t.Run(p.name, func(t *testing.T) {
				p.require(t)
				p.run(t, c, "http://"+address, p.name)
			})
		}
	}
}
