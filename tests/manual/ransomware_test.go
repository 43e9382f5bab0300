package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestRecoverFromRansomware(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := withRootKey(t)
	m.follow("guides/recover-from-ransomware.md#prepare-the-bucket")
	id, secret := m.newKeyIn(m.run("partctl key create --bucket shared"))
	app := signedAs(id, secret)
	m.wantStatus(200, "PUT /shared/report.txt", app+" --data-binary figures")
	m.set("TIME", strings.TrimSpace(m.run(`aws --endpoint-url http://127.0.0.1:9000 s3api list-object-versions --bucket shared \
		--query 'Versions[0].LastModified' --output text`)))
	m.wantStatus(200, "PUT /shared/report.txt", app+" --data-binary scrambled")
	m.wantStatus(200, "PUT /shared/README-RANSOM.txt", app)

	m.set("STOLEN_KEY", id)
	if out := m.follow("guides/recover-from-ransomware.md#restore-the-bucket"); !strings.Contains(out, "Z\tREADME-RANSOM.txt") && !strings.Contains(out, "00\tREADME-RANSOM.txt") || !strings.HasSuffix(out, "figures") {
		t.Errorf("the listing lacks the note, or the report was not restored:\n%s", out)
	}
	m.wantStatus(403, "GET /shared/report.txt", app)
	m.wantStatus(404, "GET /shared/README-RANSOM.txt", signedAsRoot)

	m.run(`s3api() { aws --endpoint-url http://127.0.0.1:9000 s3api "$@" --bucket shared; }
		s3api delete-object --key report.txt --bypass-governance-retention \
			--version-id "$(s3api head-object --key report.txt --query VersionId --output text)"`)
	if out, err := m.attempt("guides/recover-from-ransomware.md#restore-the-bucket", []int{4}); err == nil || !strings.Contains(out, "--inexact") {
		t.Errorf("a restore after a permanent delete: %v: %s", err, out)
	}
	m.follow("guides/recover-from-ransomware.md#if-versions-were-deleted-permanently")
	if out := m.follow("guides/recover-from-ransomware.md#restore-the-bucket", 5); out != "figures" {
		t.Errorf("after the inexact restore, the report is %q", out)
	}
}
