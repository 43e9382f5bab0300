package clients

import (
	"os/exec"
	"strings"
	"testing"
)

// kmsWork is what some of the programs do with the KMS keys "first", "second" and "third", by program name. They
// have already created the bucket and uploaded "file" to it.
var kmsWork = map[string]string{
	"aws-cli": `
		api() { aws --endpoint-url "$AWS_ENDPOINT_URL" s3api "$@" --bucket $NAME --output text; }
		has() {
			test "$(api get-object --key $1 back --query '[ServerSideEncryption, SSEKMSKeyId]' | xargs)" = "aws:kms $2"
			cmp back $3
		}
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --no-progress $TREE/large s3://$NAME/large --sse aws:kms --sse-kms-key-id first
		has large first $TREE/large
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --no-progress s3://$NAME/large s3://$NAME/copy --sse aws:kms --sse-kms-key-id alias/second
		has copy alias/second $TREE/large
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --no-progress file s3://$NAME/small --sse aws:kms
		has small aws/s3 file
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 mv --no-progress s3://$NAME/small s3://$NAME/moved
		has moved aws/s3 file
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --no-progress file s3://$NAME/other --sse aws:kms --sse-kms-key-id missing 2>&1 |
			grep KMS.NotFoundException
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --no-progress file s3://$NAME/off --sse aws:kms --sse-kms-key-id third
		$PARTCTL kms disable third
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp s3://$NAME/off - 2>&1 | grep KMS.DisabledException`,
	"boto3": `
import base64, io, os, urllib.request
bucket = {"Bucket": os.environ["NAME"]}
arn = "arn:aws:kms:us-east-1:111122223333:key/second"
def has(key, key_id, body, **args):
    got = s3.get_object(**bucket, Key=key, **args)
    assert (got["ServerSideEncryption"], got["SSEKMSKeyId"]) == ("aws:kms", key_id), got
    assert got["Body"].read() == body, key

rules = [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "first"}, "BucketKeyEnabled": True}]
s3.put_bucket_encryption(**bucket, ServerSideEncryptionConfiguration={"Rules": rules})
assert s3.get_bucket_encryption(**bucket)["ServerSideEncryptionConfiguration"]["Rules"] == rules
s3.put_bucket_versioning(**bucket, VersioningConfiguration={"Status": "Enabled"})
old = s3.put_object(**bucket, Key="k", Body=b"old")
assert old["BucketKeyEnabled"], old
context = base64.b64encode(b'{"team":"a"}').decode()
second = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": arn, "SSEKMSEncryptionContext": context}
assert s3.copy_object(**bucket, Key="k", CopySource={**bucket, "Key": "k"}, **second)["SSEKMSEncryptionContext"] == context
has("k", arn, b"old")
has("k", "first", b"old", VersionId=old["VersionId"])

large = os.urandom(9 << 20)  # a multipart upload
s3.upload_fileobj(io.BytesIO(large), bucket["Bucket"], "large", ExtraArgs=second)
has("large", arn, large)
s3.copy({**bucket, "Key": "large"}, bucket["Bucket"], "copy")
has("copy", "first", large)
assert urllib.request.urlopen(s3.generate_presigned_url("get_object", {**bucket, "Key": "copy"})).read() == large`,
}

func TestSSEKMS(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("TREE", plantTree(t))
	c := startCluster(t)
	partctl := built(t, "../..", "./cmd/partctl")
	t.Setenv("PARTCTL", partctl)
	t.Setenv("PARTSTORE_ADMIN", c.Nodes[0].Admin)
	t.Setenv("PARTSTORE_ADMIN_TOKEN", c.SecretAccessKey)
	for _, command := range []string{"wait --for upgraded", "kms create first", "kms create second", "kms create third"} {
		if out, err := exec.CommandContext(t.Context(), partctl, strings.Fields(command)...).CombinedOutput(); err != nil {
			t.Fatalf("partctl %s: %v\n%s", command, err, out)
		}
	}
	address := spread(t, c.S3Endpoints())
	for _, p := range programs {
		if p.work = kmsWork[p.name]; p.work != "" {
			t.Run(p.name, func(t *testing.T) {
				p.require(t)
				p.run(t, c, "http://"+address, p.name)
			})
		}
	}
}
