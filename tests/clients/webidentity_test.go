package clients

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	awscredentials "github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

const (
	homeRole = "arn:aws:iam::123456789012:role/home"

	// homePolicy gives each subject its own prefix of the bucket home-dirs.
	homePolicy = `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": "arn:aws:s3:::home-dirs/${jwt:sub}/*"},
		{"Effect": "Allow", "Action": "s3:GetBucketLocation", "Resource": "arn:aws:s3:::home-dirs"}]}`
)

// webCluster is a cluster with a role that trusts a real OpenID provider.
type webCluster struct {
	*devcluster.Cluster
	provider *openIDServer
}

// Each client exchanges an ID token at one node and uses the credentials at another.
func TestWebIdentity(t *testing.T) {
	c := webCluster{startCluster(t), startOpenIDServer(t)}
	makeBucket(t, c.Cluster, "home-dirs")
	c.partctl(t, homePolicy, "policy", "put", "home", "-")
	c.putProvider(t, storeClient, expiredClient)
	c.partctl(t, "", "role", "put", "home", "--provider", "sso", "--trust", "sub=id*", "--trust", "aud="+storeClient, "--policy", "home")

	token := c.provider.signIn(t, storeClient)
	home := t.TempDir()
	noError(t, os.WriteFile(filepath.Join(home, "token"), []byte(token+"\n"), 0o600))
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "") // restores it after the test
			os.Unsetenv(name)
		}
	}
	for name, value := range map[string]string{
		"AWS_ROLE_ARN": homeRole, "AWS_WEB_IDENTITY_TOKEN_FILE": filepath.Join(home, "token"),
		"AWS_ENDPOINT_URL_STS": c.Nodes[0].S3, "AWS_ENDPOINT_URL_S3": c.Nodes[1].S3,
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1", "AWS_MAX_ATTEMPTS": "1",
		"AWS_CONFIG_FILE": filepath.Join(home, "absent"), "AWS_SHARED_CREDENTIALS_FILE": filepath.Join(home, "absent"),
	} {
		t.Setenv(name, value)
	}

	t.Run("aws-sdk-go", useWebIdentityWithAWSSDK)
	t.Run("minio-go", useWebIdentityWithMinIO)
	t.Run("boto3", useWebIdentityWithBoto3)
	t.Run("bad tokens", func(t *testing.T) { c.refuseBadTokens(t, token) })
	t.Run("revocation", func(t *testing.T) { c.revokeSessions(t, token) })
	t.Run("new key and outage", func(t *testing.T) { c.replaceKeyAndStop(t, token) })
}

func useWebIdentityWithAWSSDK(t *testing.T) {
	cfg, err := config.LoadDefaultConfig(t.Context())
	noError(t, err)
	client := s3.NewFromConfig(cfg, func(o *s3.Options) { o.UsePathStyle = true })
	_, err = client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("home-dirs"), Key: aws.String("id2/aws"), Body: strings.NewReader("hello")})
	noError(t, err)
	object, err := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: aws.String("home-dirs"), Key: aws.String("id2/aws")})
	noError(t, err)
	wantHello(t, object.Body)
	_, err = client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("home-dirs"), Key: aws.String("id1/aws")})
	wantAWSCode(t, err, "AccessDenied")
}

func useWebIdentityWithMinIO(t *testing.T) {
	// This provider reads the role and the token file from the environment, but not the endpoint.
	// With an endpoint, it contacts no other address.
	session := credentials.NewIAM(os.Getenv("AWS_ENDPOINT_URL_STS"))
	client, err := minio.New(strings.TrimPrefix(os.Getenv("AWS_ENDPOINT_URL_S3"), "http://"), &minio.Options{Creds: session, MaxRetries: 1})
	noError(t, err)
	_, err = client.PutObject(t.Context(), "home-dirs", "id2/minio", strings.NewReader("hello"), 5, minio.PutObjectOptions{})
	noError(t, err)
	object, err := client.GetObject(t.Context(), "home-dirs", "id2/minio", minio.GetObjectOptions{})
	noError(t, err)
	wantHello(t, object)
	if _, err = client.PutObject(t.Context(), "home-dirs", "id1/minio", strings.NewReader("hello"), 5, minio.PutObjectOptions{}); minio.ToErrorResponse(err).Code != "AccessDenied" {
		t.Errorf("a write to another subject's prefix: %v", err)
	}
}

func wantHello(t *testing.T, body io.ReadCloser) {
	t.Helper()
	defer body.Close()
	if got, err := io.ReadAll(body); err != nil || string(got) != "hello" {
		t.Errorf("read %q, %v", got, err)
	}
}

const boto3WebIdentity = `
import os
import boto3, botocore.exceptions

sts_url, s3_url = os.environ["AWS_ENDPOINT_URL_STS"], os.environ["AWS_ENDPOINT_URL_S3"]
session = boto3.Session()
if tuple(map(int, botocore.__version__.split(".")[:2])) < (1, 31):  # these ignore AWS_ENDPOINT_URL_STS
    session.events.register("before-sign.sts", lambda request, **_: setattr(request, "url", sts_url + "/"))
def check(request, **_):
    assert request.url.startswith((sts_url + "/", s3_url + "/")), request.url
session.events.register("before-send", check)

assert session.get_credentials().method == "assume-role-with-web-identity"
s3 = session.client("s3", endpoint_url=s3_url)
s3.put_object(Bucket="home-dirs", Key="id2/boto3", Body=b"hello")
assert s3.get_object(Bucket="home-dirs", Key="id2/boto3")["Body"].read() == b"hello"
try:
    s3.put_object(Bucket="home-dirs", Key="id1/boto3", Body=b"hello")
except botocore.exceptions.ClientError as e:
    assert e.response["Error"]["Code"] == "AccessDenied", e.response
else:
    raise AssertionError("wrote to another subject's prefix")
`

func useWebIdentityWithBoto3(t *testing.T) {
	for _, python := range []string{"python3", "/usr/bin/python3"} {
		if exec.Command(python, "-c", "import boto3").Run() != nil {
			continue
		}
		if out, err := exec.CommandContext(t.Context(), python, "-c", boto3WebIdentity).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, lastLines(string(out)))
		}
		return
	}
	t.Skip("SKIPPED: boto3 is not installed")
}

func (c webCluster) refuseBadTokens(t *testing.T, valid string) {
	encode := base64.RawURLEncoding.EncodeToString
	payload := strings.Split(valid, ".")[1]
	withHMAC := func(secret []byte) string {
		signed := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + payload
		mac := hmac.New(sha256.New, secret)
		io.WriteString(mac, signed)
		return signed + "." + encode(mac.Sum(nil))
	}
	for name, bad := range map[string]struct{ token, code string }{
		"wrong issuer":             {startOpenIDServer(t).signIn(t, storeClient), "InvalidIdentityToken"},
		"wrong audience":           {c.provider.signIn(t, otherClient), "InvalidIdentityToken"},
		"expired":                  {c.provider.signIn(t, expiredClient), "ExpiredTokenException"},
		"none":                     {encode([]byte(`{"alg":"none"}`)) + "." + payload + ".", "InvalidIdentityToken"},
		"HS256 with client secret": {withHMAC([]byte(clientSecret)), "InvalidIdentityToken"},
		"HS256 with public key":    {withHMAC(c.provider.publicKey), "InvalidIdentityToken"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := c.assume(t, 0, bad.token)
			wantAWSCode(t, err, bad.code)
		})
	}
	_, err := c.assume(t, 0, valid, func(in *sts.AssumeRoleWithWebIdentityInput) { in.RoleArn = aws.String(placeholderRole) })
	wantAWSCode(t, err, "AccessDenied")
	out, err := c.assume(t, 0, valid, func(in *sts.AssumeRoleWithWebIdentityInput) { in.DurationSeconds = aws.Int32(86400) })
	noError(t, err)
	if left := time.Until(*out.Credentials.Expiration); left > time.Hour+time.Minute {
		t.Errorf("the session lasts %s, but the role allows an hour", left)
	}
}

func (c webCluster) revokeSessions(t *testing.T, token string) {
	for _, change := range []func(){
		func() { c.putProvider(t, storeClient) },
		func() {
			c.partctl(t, "", "role", "put", "home", "--provider", "sso", "--trust", "sub=id2", "--policy", "home")
		},
	} {
		out, err := c.assume(t, 0, token)
		noError(t, err)
		if *out.SubjectFromWebIdentityToken != "id2" || *out.Audience != storeClient || *out.Provider != c.provider.URL {
			t.Errorf("subject %s, audience %s, provider %s", *out.SubjectFromWebIdentityToken, *out.Audience, *out.Provider)
		}
		noError(t, c.write(t, 5, out))
		change()
		for node := range c.Nodes {
			deadline := time.Now().Add(time.Minute) // says nothing about speed
			for err = c.write(t, node, out); err == nil && time.Now().Before(deadline); err = c.write(t, node, out) {
				time.Sleep(50 * time.Millisecond)
			}
			wantAWSCode(t, err, "InvalidToken")
		}
	}
}

// Only node 0 has cached the keys. The tests of node/auth/oidc move the clock to check when it fetches them again.
func (c webCluster) replaceKeyAndStop(t *testing.T, old string) {
	c.provider.replaceKey(t)
	token := c.provider.signIn(t, storeClient)
	_, err := c.assume(t, 2, token)
	noError(t, err)
	_, err = c.assume(t, 2, old)
	wantAWSCode(t, err, "InvalidIdentityToken")

	c.provider.Close()
	session, err := c.assume(t, 2, token)
	noError(t, err)
	_, err = c.assume(t, 3, token)
	wantAWSCode(t, err, "IDPCommunicationError")
	if strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("the caller learns the provider's address: %v", err)
	}
	noError(t, c.write(t, 3, session))
}

func (c webCluster) assume(t *testing.T, node int, token string, changes ...func(*sts.AssumeRoleWithWebIdentityInput)) (*sts.AssumeRoleWithWebIdentityOutput, error) {
	in := &sts.AssumeRoleWithWebIdentityInput{RoleArn: aws.String(homeRole), RoleSessionName: aws.String("test"), WebIdentityToken: &token}
	for _, change := range changes {
		change(in)
	}
	return sts.New(sts.Options{BaseEndpoint: &c.Nodes[node].S3, Region: "us-east-1", RetryMaxAttempts: 1}).AssumeRoleWithWebIdentity(t.Context(), in)
}

func (c webCluster) write(t *testing.T, node int, session *sts.AssumeRoleWithWebIdentityOutput) error {
	key := session.Credentials
	client := s3.New(s3.Options{
		BaseEndpoint: &c.Nodes[node].S3, UsePathStyle: true, Region: "us-east-1", RetryMaxAttempts: 1,
		Credentials: awscredentials.NewStaticCredentialsProvider(*key.AccessKeyId, *key.SecretAccessKey, *key.SessionToken),
	})
	_, err := client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("home-dirs"), Key: aws.String("id2/probe")})
	return err
}

func (c webCluster) putProvider(t *testing.T, audiences ...string) {
	args := []string{"provider", "put", "sso", "--issuer", c.provider.URL, "--issuer-ca-file", c.provider.caFile}
	for _, audience := range audiences {
		args = append(args, "--audience", audience)
	}
	c.partctl(t, "", args...)
}

func (c webCluster) partctl(t *testing.T, stdin string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), built(t, "../..", "./cmd/partctl"), append(args, "--admin", c.Nodes[4].Admin)...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("partctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}
