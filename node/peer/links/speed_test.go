package links

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestInterfaceSpeed(t *testing.T) {
	sysfs := t.TempDir()
	if err := os.Mkdir(filepath.Join(sysfs, "lo"), 0o700); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]float64{"1000\n": 125e6, "-1\n": 0, "": 0} {
		if err := os.WriteFile(filepath.Join(sysfs, "lo", "speed"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := interfaceSpeed(sysfs, net.IPv4(127, 0, 0, 1)); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
		if got := interfaceSpeed(sysfs, nil); got != 0 {
			t.Errorf("no address: %v, want 0", got)
		}
	}
}
