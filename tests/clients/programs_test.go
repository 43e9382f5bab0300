package clients

import (
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

// program is one that people use with S3. It is set up as docs/guides/clients.md says, and then
// does a piece of work: a script with what the manual says before it. $NAME is the bucket of
// the manual, in $TREE are files, and everything else is a temporary directory.
type program struct {
	name   string
	guide  string                  // its section
	needs  []string                // a command that succeeds if it is here
	build  func(*testing.T) string // in the place of needs
	shell  []string                // sh if there is none
	mounts bool                    // the bucket, which must be there, at mountpoint
	noTLS  bool                    // it rejects the test's certificate, which is for an IP address
	work   string
}

var programs = []program{
	{name: "aws-cli", guide: "guides/clients.md#aws-cli", needs: []string{"aws", "--version"}, work: `
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp --no-progress --recursive $TREE s3://$NAME/tree
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 sync --no-progress s3://$NAME/tree s3://$NAME/copy
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 sync --no-progress s3://$NAME/copy back
		diff -r $TREE back
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 rb --force s3://$NAME`},
	{name: "mc", guide: "guides/clients.md#mc", needs: []string{"sh", "-c", "mc --version | grep -q MinIO"}, work: `
		mc mirror $TREE store/$NAME/tree
		mc mirror store/$NAME/tree back
		diff -r $TREE back
		mc version enable store/$NAME
		mc rm store/$NAME/file
		mc undo store/$NAME/file
		mc cat store/$NAME/file | cmp - file
		mc admin info store 2>&1 | grep partctl
		mc rb --force store/$NAME`},
	{name: "boto3", guide: "guides/clients.md#boto3", needs: []string{"/usr/bin/python3", "-c", "import boto3"}, shell: []string{"/usr/bin/python3", "-c"}, work: `
import filecmp, os
tree, bucket = os.environ["TREE"], os.environ["NAME"]
for name in ["large", "small/a b+c%25.txt", "small/empty"]:
    s3.upload_file(os.path.join(tree, name), bucket, name, ExtraArgs={"Metadata": {"k": "v"}})
    s3.copy({"Bucket": bucket, "Key": name}, bucket, "copy/" + name)
    s3.download_file(bucket, "copy/" + name, "back")
    assert filecmp.cmp(os.path.join(tree, name), "back", shallow=False), name
    assert "v" in s3.head_object(Bucket=bucket, Key=name)["Metadata"].values()
keys = [o["Key"] for page in s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, PaginationConfig={"PageSize": 2}) for o in page["Contents"]]
assert len(keys) == 7, keys
assert "Errors" not in s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in keys]})
s3.delete_bucket(Bucket=bucket)`},
	{name: "s3cmd", guide: "guides/clients.md#s3cmd", needs: []string{"s3cmd", "--version"}, work: `
		s3="s3cmd --no-progress"
		$s3 mb s3://$NAME
		$s3 sync $TREE/ s3://$NAME/tree/
		$s3 cp --recursive s3://$NAME/tree/ s3://$NAME/copy/
		$s3 info s3://$NAME
		mkdir back
		$s3 sync s3://$NAME/copy/ back/
		diff -r $TREE back
		s3="$s3 --signature-v2"
		$s3 sync $TREE/small/ s3://$NAME/v2/
		mkdir v2
		$s3 sync s3://$NAME/v2/ v2/
		diff -r $TREE/small v2
		$s3 rb --recursive --force s3://$NAME`},
	{name: "curl", guide: "guides/clients.md#curl", needs: []string{"sh", "-c", "curl --help all | grep -q aws-sigv4"}, work: `
		cmp file back
		s3 -X PUT --data-binary @$TREE/large $URL/large
		s3 $URL/large | cmp - $TREE/large
		s3 $URL/second | cmp - file
		s3 -X PUT --data-binary '<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>' "$URL/file?tagging"
		s3 "$URL/file?tagging" | grep '<Key>k</Key>'
		s3 "$URL?prefix=l&list-type=2" | grep '<Key>large</Key>'
		s3 --user "$AWS_ACCESS_KEY_ID:wrong" -X PUT --data-binary other $URL/file 2>&1 | grep SignatureDoesNotMatch
		s3 $URL/file | cmp - file
		s3 -X DELETE $URL/file $URL/second $URL/large $URL`},
	{name: "rclone", guide: "guides/clients.md#rclone", build: buildRclone, work: `
		export http_proxy=http://$QINGSTOR # in the place of DNS
		rclone copy $TREE s3:$NAME/tree
		rclone check --download $TREE s3:$NAME/tree
		rclone copy s3:$NAME/tree s3:$NAME/copy
		cp -r $TREE changed
		rm changed/large
		date >changed/new
		rclone sync changed s3:$NAME/copy
		rclone check --download changed s3:$NAME/copy
		rclone check --download changed qs:$NAME/copy
		rclone purge s3:$NAME`},
	{name: "restic", guide: "guides/clients.md#restic", needs: []string{"restic", "version"}, work: `
		restic backup $TREE
		restic backup $TREE/small
		restic forget --group-by host --keep-last 1 --prune
		restic backup $TREE
		restic check --read-data
		restic restore latest --target back
		diff -r $TREE back$TREE`},
	{name: "git-annex", guide: "guides/clients.md#git-annex", needs: []string{"git", "annex", "version"}, noTLS: true, work: `
		cp -r $TREE tree
		git annex add tree
		git annex move --to store tree
		git annex fsck --from store tree
		git annex move --from store tree
		diff -r $TREE tree
		chmod -R u+w .git`},
	{name: "s3fs", guide: "guides/clients.md#s3fs", needs: []string{"sh", "-c", "s3fs --version && test -w /dev/fuse"}, mounts: true, work: `
		cp -r $TREE mountpoint/tree
		mv mountpoint/tree/small mountpoint/moved
		chmod 600 mountpoint/tree/large
		diff mountpoint/tree/large $TREE/large
		diff -r mountpoint/moved $TREE/small
		rm -r mountpoint/tree mountpoint/moved
		test -z "$(ls mountpoint)"`},
}

func TestS3Programs(t *testing.T) {
	c := startCluster(t)
	proxy := behindTLS(t, c)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"TREE": plantTree(t), "QINGSTOR": spread(t, c.Endpoints()),
		"GIT_AUTHOR_NAME": "test", "GIT_COMMITTER_NAME": "test", "EMAIL": "test@example.com",
		"MC_UPDATE": "off", "MINIO_UPDATE": "off",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CA_BUNDLE": ca, "SSL_CERT_FILE": ca, "CURL_CA_BUNDLE": ca,
	} {
		t.Setenv(name, value)
	}
	plain := "http://" + spread(t, c.S3Endpoints())
	for _, p := range programs {
		t.Run(p.name, func(t *testing.T) {
			p.require(t)
			for i, url := range []string{plain, proxy.URL} {
				if i == 0 || !p.noTLS {
					p.run(t, c, url, fmt.Sprint(p.name, "-", i))
				}
			}
		})
	}
}

// require builds the program, or skips the test if it is not installed.
func (p program) require(t *testing.T) {
	t.Helper()
	if p.build != nil {
		soakTier(t)
		t.Setenv("PATH", filepath.Dir(p.build(t))+":"+os.Getenv("PATH"))
	} else if out, err := exec.Command(p.needs[0], p.needs[1:]...).CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: %s is not here: %v %s", p.name, err, out)
	}
}

// run follows the manual, with a bucket and a home of its own.
func (p program) run(t *testing.T, c *devcluster.Cluster, server, bucket string) {
	t.Helper()
	u, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	if p.mounts {
		makeBucket(t, c, bucket)
		defer func() { _ = exec.Command("fusermount", "-u", filepath.Join(home, "mountpoint")).Run() }() // it may not be mounted
	}
	for _, dir := range []string{"directory", "mountpoint"} {
		if err := os.Mkdir(filepath.Join(home, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(home, "file"), []byte("a file"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := follow(t, home, manual(t, p.guide, map[string]string{
		"http://node1:9000": server, "node1:9000": u.Host, "False": map[string]string{"http": "False", "https": "True"}[u.Scheme],
		"KEY": c.AccessKeyID, "SECRET": c.SecretAccessKey, "demo": bucket,
		"ADDRESS": u.Hostname(), "HOST": u.Hostname(), "PORT": u.Port(),
	}))
	shell := p.shell
	if shell == nil {
		shell = []string{"sh", "-exc"}
	}
	cmd := exec.CommandContext(t.Context(), shell[0], append(shell[1:], script+p.work)...)
	cmd.Dir = home
	cmd.Env = append(os.Environ(), "HOME="+home, "NAME="+bucket)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", server, err, lastLines(strings.ToValidUTF8(string(out), "?")))
	}
}

func makeBucket(t *testing.T, c *devcluster.Cluster, name string) {
	t.Helper()
	b, err := c.Bucket(c.Nodes[0], name)
	if err == nil {
		err = devcluster.CreateBucket(b)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// plantTree makes the files that programs carry to and fro.
func plantTree(t *testing.T) string {
	t.Helper()
	tree := filepath.Join(t.TempDir(), "tree")
	large := make([]byte, 18<<20)
	_, err := rand.Read(large)
	for name, text := range map[string][]byte{"small/a b+c%25.txt": []byte("small"), "small/empty": nil, "large": large} {
		path := filepath.Join(tree, name)
		if err == nil {
			err = os.MkdirAll(filepath.Dir(path), 0o755)
		}
		if err == nil {
			err = os.WriteFile(path, text, 0o644)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return tree
}
