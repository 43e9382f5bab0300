package units

import "testing"

func TestLimits(t *testing.T) {
	const refused = -1
	for _, c := range []struct {
		text         string
		bytes, count int64
	}{
		{"none", 0, 0}, {" None ", 0, 0}, {"1", 1, 1}, {"1000000", 1e6, 1e6}, {"2KiB", 2048, refused},
		{"0", refused, refused}, {"0GiB", refused, refused}, {"", refused, refused}, {"-1", refused, refused},
		{"1GB", refused, refused}, {"1,000", refused, refused}, {"9223372036854775808", refused, refused},
	} {
		if n, err := ParseByteLimit(c.text); (err != nil) != (c.bytes == refused) || err == nil && n != c.bytes {
			t.Errorf("ParseByteLimit(%q) = %d, %v; want %d", c.text, n, err, c.bytes)
		}
		if n, err := ParseCountLimit(c.text); (err != nil) != (c.count == refused) || err == nil && n != c.count {
			t.Errorf("ParseCountLimit(%q) = %d, %v; want %d", c.text, n, err, c.count)
		}
	}
}
