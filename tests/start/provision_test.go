package start

import (
	"compress/gzip"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
)

// A new single node has only a root key and an inline document.
func TestProvisioningOnOneNode(t *testing.T) {
	testtier.Slow(t)
	const secret, next = "confidential-first-0123", "confidential-second-0123"
	const document = "# confidential-comment\nbuckets: {media: }\nkeys: {web: {bucket: media, secret_env: WEB_SECRET}}"
	m := machines(t, 1)[0]
	run := func(secret, program string, args ...string) *process {
		return m.start(exec.Command("env", append([]string{
			"PARTSTORE_DATA_DIR=" + m.dir, "PARTSTORE_ACCESS_KEY_ID=root", "PARTSTORE_SECRET_ACCESS_KEY=secret-of-the-root-key", "PARTSTORE_LOG_LEVEL=debug",
			"PARTSTORE_PROVISION=" + document, "WEB_SECRET=" + secret, filepath.Join(m.bin, program),
		}, args...)...))
	}
	var printed []string
	command := func(secret, program string, status int, want string, args ...string) {
		t.Helper()
		p := run(secret, program, args...)
		got := p.Wait()
		out := p.Output()
		if printed = append(printed, out); got != status || !strings.Contains(out, want) {
			t.Errorf("%s %q: status %d, want %d and %q:\n%s", program, args, got, status, want, out)
		}
	}
	// firstStatus is that of the first upload that does not get 503.
	firstStatus := func(p *process, secret string) (status int) {
		t.Helper()
		p.Eventually("serving", func() bool {
			status, _, _ = s3User{m, "web", secret}.send(http.MethodPut, "/media/a", "")
			return status != 0 && status != http.StatusServiceUnavailable
		})
		return status
	}

	command("", "partd", 1, "line 3: keys.web.secret_env: environment variable WEB_SECRET is not set", "serve")
	command(secret, "partd", 0, "(hidden)", "config", "check")
	first := run(secret, "partd", "serve")
	if status := firstStatus(first, secret); status != http.StatusOK {
		t.Fatalf("the first response has status %d", status)
	}
	first.Stop(syscall.SIGTERM)

	// The secret changes, but the revision does not.
	second := run(next, "partd", "serve")
	if status := firstStatus(second, next); status != http.StatusOK {
		t.Errorf("the new secret: status %d", status)
	}
	second.Stop(syscall.SIGTERM)

	// Without its record, as after release 0.7, the node cannot tell an edit from an operator's change.
	if err := os.Remove(filepath.Join(m.dir, datadir.ProvisionNote)); err != nil {
		t.Fatal(err)
	}
	third := run(secret, "partd", "serve")
	if status := firstStatus(third, secret); status != http.StatusForbidden {
		t.Errorf("an item was changed without a record: status %d", status)
	}
	third.health(`key "web": differs in secret`, true)
	file := filepath.Join(t.TempDir(), "provision.yaml")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(document + "\nusers: {app: {groups: [absent]}}")
	command(next, "partctl", 1, "Nothing was written", "apply", "-f", file)
	write(document)
	command("confidential", "partctl", 1, "line 3: key web: the secret has 12 bytes", "apply", "-f", file)
	command(secret, "partctl", 0, "0 to create, 1 to change, 1 unchanged", "apply", "-f", file, "--dry-run")
	command(secret, "partctl", 0, `"result": "changed"`, "apply", "-f", file, "-o", "json")
	if status := firstStatus(third, secret); status != http.StatusOK {
		t.Errorf("the applied secret: status %d", status)
	}
	third.health("provisioning_differs", false)

	command(next, "partctl", 0, `apply provisioning document revision="1" changed="key web"`, "events")
	bundle := run(next, "partctl", "support", "bundle", "-") // has the settings, log, metrics and events
	bundle.Wait()
	unpacked, err := gzip.NewReader(strings.NewReader(bundle.Stdout.String()))
	if err != nil {
		t.Fatal(err)
	}
	content, err := io.ReadAll(unpacked)
	if err != nil || !strings.Contains(string(content), `"provision": "(hidden)"`) {
		t.Errorf("the bundle lacks the setting: %v", err)
	}
	for _, text := range append(printed, string(content), first.Output(), second.Output(), third.Output()) {
		if strings.Contains(text, "confidential") {
			t.Errorf("a secret or the document is shown: %s", line(text, "confidential"))
		}
	}
}
