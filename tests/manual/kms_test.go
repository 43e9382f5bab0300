package manual

import (
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestKMS(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := cluster(t, 1, 0)[0]
	m.follow("guides/kms.md#encrypt-with-named-keys-sse-kms")
	m.follow("guides/kms.md#encrypt-a-bucket-with-a-key")
	m.follow("guides/kms.md#rotate-or-change-a-key")
	m.follow("guides/kms.md#disable-or-delete-a-key")
	m.wantStatus(200, "GET /invoices/hello.txt", signedAsRoot)
}
