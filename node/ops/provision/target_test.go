package provision

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestAWebhooksPathIsEncryptedFromVersion12(t *testing.T) {
	const text = "targets: {hook: {type: webhook, url: 'https://app.test/TOKEN'}}"
	for version, want := range map[metadata.Version]string{11: "https://app.test/TOKEN", 12: "https://app.test"} {
		f := newFixture(t, version)
		f.apply(text, "target hook created")
		if stored, err := f.registry.Target(t.Context(), "hook"); err != nil || stored.URL != want {
			t.Errorf("version %d stores %s: %v", version, stored.URL, err)
		}
		f.apply(text, "")
		if written := f.start("revision: 2\n" + strings.Replace(text, "TOKEN", "OTHER", 1)); !strings.HasPrefix(written, "target hook changed") {
			t.Errorf("version %d: a new path wrote %q", version, written)
		}
	}
}
