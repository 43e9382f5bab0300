package units

import (
	"math"
	"testing"
)

func TestFormatBytes(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0 B", 512: "512 B", 1024: "1.0 KiB", 1023 << 10: "1023.0 KiB", 1 << 20: "1.0 MiB", 3 << 29: "1.5 GiB",
		18 << 40: "18.0 TiB", 1 << 50: "1.0 PiB", math.MaxInt64: "8.0 EiB",
	} {
		if got := FormatBytes(n); got != want {
			t.Errorf("FormatBytes(%d) = %q, want %q", n, got, want)
		}
	}
}

func TestRoughly(t *testing.T) {
	for seconds, want := range map[float64]string{
		-5: "0 seconds", 1: "1 second", 59.6: "1 minute", 7199: "119 minutes", 7200: "2 hours", 47.9 * 3600: "47 hours", 86400 * 30: "30 days",
	} {
		if got := Roughly(seconds); got != want {
			t.Errorf("Roughly(%v) = %q, want %q", seconds, got, want)
		}
	}
}
