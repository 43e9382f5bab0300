package front

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcert"
)

func loaded(t testing.TB, pair testcert.Pair, dir string) *Certificate {
	t.Helper()
	c, err := LoadCertificate(pair.Write(t, dir))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestABadPairLeavesTheOldOneInUse(t *testing.T) {
	old, next := testcert.New(t, time.Hour), testcert.New(t, 2*time.Hour)
	for want, bad := range map[string]testcert.Pair{
		"does not match":   {Cert: next.Cert, Key: old.Key},
		"any PEM data":     {},
		"switched":         {Cert: next.Key, Key: next.Cert},
		"truncated":        {Cert: slices.Concat(next.Cert, old.Cert[:100]), Key: next.Key},
		"expired":          testcert.New(t, -time.Hour),
		"not valid before": testcert.New(t, testcert.Life+time.Hour),
		"no such file":     next,
	} {
		t.Run(want, func(t *testing.T) {
			dir := t.TempDir()
			c := loaded(t, old, dir)
			first := c.Leaf()
			if _, key := bad.Write(t, dir); want == "no such file" {
				os.Remove(key)
			}
			if c.Reload(time.Now()) || c.Fault() != nil {
				t.Errorf("files that may be half written were validated: %v", c.Fault())
			}
			if c.Reload(time.Now()) || c.Leaf() != first || c.Fault() == nil || !strings.Contains(c.Fault().Error(), want) {
				t.Errorf("old one kept: %v, fault: %v", c.Leaf() == first, c.Fault())
			}
			next.Write(t, dir)
			c.Reload(time.Now())
			if !c.Reload(time.Now()) || c.Fault() != nil || !c.Leaf().NotAfter.After(first.NotAfter) {
				t.Errorf("a good pair was not taken: %v", c.Fault())
			}
			if c.Reload(time.Now()) {
				t.Error("the same pair was taken twice")
			}
		})
	}
}

func TestAKeyInPlaceOfItsPathIsNotShown(t *testing.T) {
	pair := testcert.New(t, time.Hour)
	cert, _ := pair.Write(t, t.TempDir())
	if _, err := LoadCertificate(cert, string(pair.Key)); err == nil || strings.Contains(err.Error(), "PRIVATE") {
		t.Errorf("error: %v", err)
	}
}
