package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// tests/compose runs the Compose file. This test takes the document and the secrets from that section.
func TestProvisioning(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "openssl")
	m := cluster(t, 1, 0)[0]
	blocks := manual.Read(t, "guides/provisioning.md#provision-in-compose").Blocks
	generate, _, _ := strings.Cut(blocks[2].Text, "docker compose")
	m.run("cat >provision.yaml <<'EOF'\n" + blocks[0].Text + "EOF\n" + generate)
	if out := m.follow("guides/provisioning.md#apply-a-file-without-a-restart"); !strings.Contains(out, "4 created") || !strings.Contains(out, "usr-backup") {
		t.Errorf("the keys were not created:\n%s", out)
	}
	const as = `--aws-sigv4 aws:amz:us-east-1:s3 --user `
	m.wantStatus(200, "PUT /media/avatars/a", as+`"web:$WEB_SECRET"`)
	m.wantStatus(403, "PUT /media/avatars/a", as+`"backup:$BACKUP_SECRET"`)
	m.wantStatus(200, "GET /media/avatars/a", "")

	example := manual.Read(t, "reference/provisioning.md#provisioning").Blocks[0].Text
	m.run("mkdir -p /run/secrets && openssl rand -hex 20 >/run/secrets/alice")
	if out := m.run("partctl apply -f - <<'EOF'\n" + example + "EOF"); !strings.Contains(out, "7 created, 1 changed, 1 unchanged") {
		t.Errorf("the example of the reference:\n%s", out)
	}
	example = manual.Read(t, "reference/provisioning.md#bucket-rules").Blocks[0].Text
	if out := m.run("HOOK_TOKEN=a SITE2_SECRET=b partctl apply --dry-run -f - <<'EOF'\n" + example + "EOF"); !strings.Contains(out, "7 to create") {
		t.Errorf("the example with bucket rules:\n%s", out)
	}
}
