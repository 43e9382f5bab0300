package installed

import (
	"os"
	"testing"
)

func TestAChangedSettingsFileIsNoticed(t *testing.T) {
	file := t.TempDir() + "/settings.yaml"
	for _, settings := range []string{"zone: a", "zone: ab"} {
		p := Find(os.Args, nil, []string{"", file})
		if p.Changed() {
			t.Fatal("a change is reported too early")
		}
		if err := os.WriteFile(file, []byte(settings), 0o600); err != nil || !p.Changed() {
			t.Fatalf("%q is not noticed: %v", settings, err)
		}
	}
}
