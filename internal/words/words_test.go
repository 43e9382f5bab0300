package words

import "testing"

func TestPhrases(t *testing.T) {
	items := []string{"a", "b", "c"}
	for _, tc := range [][2]string{
		{Count(0, "part"), "0 parts"},
		{Count(int64(1), "part"), "1 part"},
		{First(nil, 2, ", "), ""},
		{First(items, 3, ", "), "a, b, c"},
		{First(items, 2, ", "), "a, b and 1 more"},
		{Some(items, 9, "; "), "a; b; c; and 6 more"},
	} {
		if tc[0] != tc[1] {
			t.Errorf("got %q, want %q", tc[0], tc[1])
		}
	}
}
