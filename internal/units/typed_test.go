package units

import (
	"strings"
	"testing"
	"time"
)

func TestDurationsInWords(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30min": 30 * time.Minute, "1H": time.Hour, "7 days": 7 * day, "1 Hour 30 mins": 90 * time.Minute, "1H30M": 90 * time.Minute,
		"2 weeks": 14 * day, "1y": 365 * day, "500MS": 500 * time.Millisecond, "5 µs": 5 * time.Microsecond, "Daily": day, "weekly": week,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("ParseDuration(%q) = %v, %v; want %v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{"1M": "ambiguous", "1y6M": "ambiguous", "1 month": "not a duration", "300y": "not a duration"} {
		if got, err := ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseDuration(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
}

func TestBooleansOfOneLetter(t *testing.T) {
	for text, want := range map[string]bool{"y": true, "Y": true, "n": false, "N": false} {
		if got, err := ParseBool(text); err != nil || got != want {
			t.Errorf("ParseBool(%q) = %t, %v", text, got, err)
		}
	}
}

func TestParseCalendar(t *testing.T) {
	for text, want := range map[string][2]int{"30d": {30, 0}, "2 Weeks": {14, 0}, "01 year": {0, 1}, "48h": {}, "1.5d": {}, "30": {}} {
		if days, years := ParseCalendar(text); [2]int{days, years} != want {
			t.Errorf("ParseCalendar(%q) = %d, %d; want %v", text, days, years, want)
		}
	}
}

func TestParseInt(t *testing.T) {
	for text, want := range map[string]int32{"010": 10, "08": 8, " +7\r": 7, "-3": -3, "1_000": 1000, "0x1f": 31, "-0": 0} {
		if got, err := ParseInt[int32](text); err != nil || got != want {
			t.Errorf("ParseInt(%q) = %d, %v; want %d", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "whole", "1,000": "whole", "1.000": "whole", "0o10": "whole", "2147483648": "too large", "-2147483649": "too small",
		"18446744073709551617": "too large",
	} {
		if got, err := ParseInt[int32](text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseInt(%q) = %d, %v; want %q", text, got, err, want)
		}
	}
	if got, err := ParseInt[uint64]("18446744073709551615"); err != nil || got != 1<<64-1 {
		t.Errorf("the largest number = %d, %v", got, err)
	}
	if got, err := ParseInt[uint64]("-1"); err == nil {
		t.Errorf("-1 without a sign = %d", got)
	}
}

func TestTimes(t *testing.T) {
	noon := time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, text := range []string{
		"2030-01-31T12:00:00Z", "2030-01-31t12:00z", "2030-01-31 13:00:00+01:00", "2030-01-31 13:00:00 +0100", "2030-01-31 12:00 UTC",
		"2030-01-31T07:00-05",
	} {
		if got, err := ParseTime(text); err != nil || !got.Equal(noon) {
			t.Errorf("ParseTime(%q) = %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"2030-01-31", "2030-01-31 12:00", "2030-01-31 12:00 CET", "01/02/2030 12:00Z"} {
		if got, err := ParseTime(text); err == nil {
			t.Errorf("ParseTime(%q) = %v, want an error", text, got)
		}
	}
	for text, want := range map[string]string{
		"04:00": "04:00", "4:00": "04:00", "04:00:00": "04:00", "4am": "04:00", "4:30 PM": "16:30", "12am": "00:00",
		"04:00:30": "", "24:00": "", "4": "", "4.30": "", "130": "", "400": "", "2400": "", "0460": "",
		"0400": "04:00", "2330": "23:30", "midnight": "00:00", "Noon": "12:00",
	} {
		if got, err := ParseTimeOfDay(text); (err != nil) != (want == "") || err == nil && got.Format("15:04") != want {
			t.Errorf("ParseTimeOfDay(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
}

func TestNormalOrigin(t *testing.T) {
	for text, want := range map[string]string{
		"HTTPS://App.example/": "https://app.example", "https://a:443": "https://a", "http://a:080/": "http://a", "*": "*",
		"http://a:443": "http://a:443", "http://a:8080": "http://a:8080", "http://[::1]": "http://[::1]", "http://a:0": "http://a:0",
		"http://a:*": "http://a:*", "https://a/path": "https://a/path",
	} {
		if got := NormalOrigin(text); got != want {
			t.Errorf("NormalOrigin(%q) = %q, want %q", text, got, want)
		}
	}
}

func FuzzPrintedValuesAreReadBack(f *testing.F) {
	for _, text := range []string{"1h 30 mins", "daily", "010", "2030-01-31 12:00 UTC", "4:30 pm"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d, err := ParseDuration(text); err == nil {
			if again, err := time.ParseDuration(FormatDuration(d)); err != nil || again != d {
				t.Errorf("%q is %v, and then %v, %v", text, d, again, err)
			}
		}
		_, errInt := ParseInt[int64](text)
		_, errTime := ParseDateOrTime(text)
		_, errTimeOfDay := ParseTimeOfDay(text)
		if errInt == nil && (errTime == nil || errTimeOfDay == nil && len(strings.TrimSpace(text)) != len("0400")) {
			t.Errorf("%q is both a number and a time", text)
		}
	})
}
