package units

import (
	"strings"
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "-1s": -time.Second, "400ms": 400 * time.Millisecond, "7d": 7 * day, "1.5d": 36 * time.Hour, "2w": 14 * day,
		"1d12h": 36 * time.Hour, "1h 30m": 90 * time.Minute, " 10 s\r": 10 * time.Second,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("ParseDuration(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "7", "d", "1M", "1,5d", "1d2", "-1d", "200000d", "100000d100000d"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("ParseDuration(%q) = %v, want an error", text, got)
		}
	}
}

func TestParseBytes(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "010": 10, "100B": 100, "512 bytes": 512,
		"64MiB": 64 << 20, "64 mib": 64 << 20, "512Mi": 512 << 20, "1.5GiB": 3 << 29, "0.125KiB": 128, "1PiB": 1 << 50,
	} {
		if got, err := ParseBytes(text); err != nil || got != want {
			t.Errorf("ParseBytes(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "not a size", "-1": "not a size", "1,5GiB": "not a size", "100Mbit": "not a size", "64MB": "write 64MiB", "1g": "write 1GiB",
		"1.5": "whole number", "1.024KiB": "thousands", "8192PiB": "too large",
	} {
		if got, err := ParseBytes(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseBytes(%q) = %d, %v; want %q", text, got, err, want)
		}
	}
}
