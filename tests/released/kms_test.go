package released

import (
	"net/http"

	"github.com/partstore/partstore/metadata"
)

// kmsSince is the cluster version that brought named keys.
const kmsSince = metadata.Version9

const kmsKeyHeader = sse + "-Aws-Kms-Key-Id"

// fillKMS stores objects under the default key, a disabled key, and two versions of a key that only alice may use.
// It needs the users and the bucket of fillIdentities.
func (s *sites) fillKMS(p programs) {
	put := func(target string, h http.Header) {
		h.Set(sse, "aws:kms")
		if a := s.s3(1, "PUT", target, h, target); a.Status != http.StatusOK {
			s.T.Fatalf("PUT %s: %+v", target, a)
		}
	}
	s.obey(p.partctl, "kms create billing --user alice", "kms create archive", "bucket create invoices")
	put("/shared/default-key", http.Header{})
	put("/shared/disabled-key", http.Header{kmsKeyHeader: {"archive"}})
	put("/shared/before-rotation", http.Header{kmsKeyHeader: {"billing"}})
	s.obey(p.partctl, "kms rotate billing", "kms disable archive")
	put("/shared/after-rotation", http.Header{kmsKeyHeader: {"billing"}, sse + "-Context": {"eyJhIjoiYiJ9"}}) // {"a":"b"}
	s.wantS3(http.StatusOK, "PUT", "/invoices?encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"+
		"<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>billing</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
	s.remember(s.Main, "/shared/default-key", "/shared/before-rotation", "/shared/after-rotation", "/invoices?encryption")
}

func (s *sites) checkKMS() {
	alice, bob := s.as(s.Keys["alice"]), s.as(s.Keys["bob"])
	bob.awaitBody("/shared/default-key", "/shared/default-key")
	for _, target := range []string{"/shared/before-rotation", "/shared/after-rotation"} {
		alice.awaitBody(target, target)
		bob.wantS3(http.StatusForbidden, "GET", target, "")
	}
	s.wantError("KMS.DisabledException", "GET", "/shared/disabled-key", nil, "")
	s.obey(today.partctl, "kms enable archive", "kms rotate archive")
	s.awaitBody("/shared/disabled-key", "/shared/disabled-key")
	if got := s.wantS3(http.StatusOK, "PUT", "/invoices/new", "new").Header.Get(kmsKeyHeader); got != "billing" {
		s.T.Errorf("a new object has the key %q, want the bucket's default", got)
	}
}
