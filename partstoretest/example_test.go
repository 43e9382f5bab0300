package partstoretest_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/partstore/partstore/partstoretest"
)

// An example has no *testing.T, so this one uses Open and Close. In a test, write
// store := partstoretest.Start(t, partstoretest.Buckets("photos")) instead.
func Example() {
	store, err := partstoretest.Open(partstoretest.Buckets("photos"))
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	client := s3.New(s3.Options{
		BaseEndpoint: aws.String(store.Endpoint),
		Region:       store.Region,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: store.AccessKeyID, SecretAccessKey: store.SecretAccessKey}, nil
		}),
	})
	ctx, bucket, key := context.Background(), aws.String("photos"), aws.String("cat.txt")
	if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader("meow")}); err != nil {
		log.Panic(err)
	}
	object, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: key})
	if err != nil {
		log.Panic(err)
	}
	defer object.Body.Close()
	text, err := io.ReadAll(object.Body)
	fmt.Println(string(text), err)
	// Output: meow <nil>
}
