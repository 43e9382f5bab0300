package store

import (
	"context"
	"net/http"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

// qingstor implements Store with the QingStor API.
type qingstor struct{ *qsclient.Client }

func openQingStor(t Target, endpoint string, client *http.Client) Store {
	return qingstor{&qsclient.Client{Endpoint: endpoint, AccessKeyID: t.AccessKeyID, SecretAccessKey: t.SecretAccessKey, HTTP: client}}
}

// PutPart implements Store.
func (q qingstor) PutPart(ctx context.Context, bucket, key, uploadID string, number int, body content.Content) (string, error) {
	return q.Client.PutPart(ctx, bucket, key, uploadID, number, body.Reader(), body.Size)
}

// PutObject implements Store.
func (q qingstor) PutObject(ctx context.Context, bucket, key string, body content.Content) error {
	return q.Client.PutObject(ctx, bucket, key, body.Reader(), body.Size)
}
