package cluster

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
)

// BenchmarkSmallGetByCredential compares a 1 KiB GET from one node with the root key, a scoped
// key, and a session of that key with a session policy. The client is the AWS SDK, or replays one
// signed request, which leaves the client's share as small as it can be.
func BenchmarkSmallGetByCredential(b *testing.B) {
	c := testcluster.Start(b, 1, layout.Scheme{})
	storeReport(c)
	k := reportKey(c)
	root, scoped := c.Client(1), aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}
	session := assumeRole(c, 1, scoped,
		`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::`+bucket+`/reports/*"}]}`)
	keys := [...]aws.Credentials{{AccessKeyID: root.AccessKeyID, SecretAccessKey: root.SecretAccessKey}, scoped, session}

	b.Run("sdk", func(b *testing.B) {
		var clients [len(keys)]*s3.Client
		for i, key := range keys {
			clients[i] = s3.New(s3.Options{
				BaseEndpoint: aws.String("http://" + c.Addrs(1).S3), UsePathStyle: true, Region: "us-east-1",
				HTTPClient: root.HTTP, Retryer: aws.NopRetryer{}, DisableLogOutputChecksumValidationSkipped: true,
				Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil }),
			})
		}
		compareCredentials(b, func(i int) io.ReadCloser {
			out, err := clients[i].GetObject(b.Context(), &s3.GetObjectInput{Bucket: aws.String(bucket), Key: aws.String(strings.TrimPrefix(reportPath, "/"+bucket+"/"))})
			if err != nil {
				b.Fatal(err)
			}
			return out.Body
		})
	})
	b.Run("replay", func(b *testing.B) {
		var requests [len(keys)]*http.Request
		for i, key := range keys {
			requests[i] = signedGet(c, 1, key)
		}
		compareCredentials(b, func(i int) io.ReadCloser {
			resp, err := root.HTTP.Do(requests[i])
			if err != nil || resp.StatusCode != http.StatusOK {
				b.Fatalf("%v, %v", resp, err)
			}
			return resp.Body
		})
	})
}

// compareCredentials sends one request with each credential per iteration, in random order, so all
// see the same noise. It reports the median latencies and their ratios.
func compareCredentials(b *testing.B, get func(credential int) io.ReadCloser) {
	names := [...]string{"root", "scoped", "session"}
	var latencies [len(names)][]time.Duration
	for b.Loop() {
		for _, i := range rand.Perm(len(names)) {
			began := time.Now()
			body := get(i)
			n, err := io.Copy(io.Discard, body)
			body.Close()
			latencies[i] = append(latencies[i], time.Since(began))
			if err != nil || n != 1024 {
				b.Fatalf("%s: %d bytes, %v", names[i], n, err)
			}
		}
	}
	median := func(i int) float64 {
		slices.Sort(latencies[i])
		return float64(latencies[i][len(latencies[i])/2])
	}
	for i, name := range names {
		b.ReportMetric(median(i), name+"-ns")
		if i > 0 {
			b.ReportMetric(median(i)/median(0), name+"/root")
		}
	}
}
