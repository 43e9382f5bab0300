// Package testcontainers runs the image partstore:minio with the MinIO module of testcontainers-go.
// It is a separate module because of that library's dependencies. Run it with "scripts/slow testcontainers".
package testcontainers

import (
	"io"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/testcontainers/testcontainers-go"
	module "github.com/testcontainers/testcontainers-go/modules/minio"
)

func TestTheMinIOModuleStartsTheImage(t *testing.T) {
	t.Setenv("TESTCONTAINERS_RYUK_DISABLED", "true") // Ryuk's image would have to be pulled
	// Inside a container, the library would otherwise look for the ports on the default gateway.
	t.Setenv("TESTCONTAINERS_HOST_OVERRIDE", "127.0.0.1")
	for name, options := range map[string][]testcontainers.ContainerCustomizer{
		"default key": nil,
		"own key":     {module.WithUsername("app"), module.WithPassword("password")},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			container, err := module.Run(ctx, "partstore:minio", options...)
			testcontainers.CleanupContainer(t, container)
			must(t, err)
			endpoint, err := container.ConnectionString(ctx)
			must(t, err)
			// No retries: the node must accept writes as soon as the module stops waiting.
			client, err := minio.New(endpoint, &minio.Options{Creds: credentials.NewStaticV4(container.Username, container.Password, ""), MaxRetries: 1})
			must(t, err)

			content := strings.Repeat("0123456789", 100_000)
			must(t, client.MakeBucket(ctx, "photos", minio.MakeBucketOptions{Region: "eu-west-2"}))
			_, err = client.PutObject(ctx, "photos", "a", strings.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
			must(t, err)
			object, err := client.GetObject(ctx, "photos", "a", minio.GetObjectOptions{})
			must(t, err)
			defer object.Close()
			if got, err := io.ReadAll(object); err != nil || string(got) != content {
				t.Errorf("the download differs: %d bytes, %v", len(got), err)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
