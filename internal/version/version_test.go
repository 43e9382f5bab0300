package version

import (
	"os"
	"strings"
	"testing"
)

func TestEveryBuildHasAVersionNumber(t *testing.T) {
	for recorded, want := range map[string]string{
		"":        release + "+devel",
		"(devel)": release + "+devel",
		"v1.2.3":  "v1.2.3",

		"v0.0.0-20260102150405-0123456789ab":         release + "+20260102150405.0123456789ab",
		"v0.4.1-0.20260102150405-0123456789ab+dirty": release + "+20260102150405.0123456789ab.dirty",
	} {
		if got := fromModule(recorded); got != want {
			t.Errorf("module version %q is reported as %q, want %q", recorded, got, want)
		}
	}
}

func TestTheChangelogHasTheRelease(t *testing.T) {
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if heading := "\n## " + strings.TrimSuffix(release[1:], ".0") + "\n"; !strings.Contains(string(changelog), heading) {
		t.Errorf("CHANGELOG.md has no heading %q", heading)
	}
}
