package units

import (
	"math"
	"testing"
)

func TestFormatBytes(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0.0 KiB", 512: "0.5 KiB", 1023 << 10: "1023.0 KiB", 1 << 20: "1.0 MiB", 3 << 29: "1.5 GiB",
		18 << 40: "18.0 TiB", 1 << 50: "1.0 PiB", math.MaxInt64: "8.0 EiB",
	} {
		if got := FormatBytes(n); got != want {
			t.Errorf("FormatBytes(%d) = %q, want %q", n, got, want)
		}
	}
}
