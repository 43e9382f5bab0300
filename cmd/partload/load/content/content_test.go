package content

import (
	"bytes"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
)

func TestContentIsTheSameFromEveryOffset(t *testing.T) {
	const size = 3*pageSize + 100
	c := Content{Seed: 42, Size: size}
	whole, err := io.ReadAll(c.Reader())
	if err != nil || len(whole) != size {
		t.Fatalf("read %d bytes, %v", len(whole), err)
	}
	for from := range whole {
		for _, n := range []int{0, 1, 100, pageSize, pageSize + 1, size} {
			n = min(n, size-from)
			if got := slices.Concat(slices.Collect(c.pages(int64(from), int64(n)))...); !bytes.Equal(got, whole[from:from+n]) {
				t.Fatalf("%d bytes from offset %d differ from the whole", n, from)
			}
		}
	}
	if err := iotest.TestReader(c.Reader(), whole); err != nil {
		t.Error(err)
	}
	seen := map[string]bool{}
	for seed := range uint64(100) {
		for page := range (Content{Seed: Seed(seed), Size: 100 * pageSize}).pages(0, 100*pageSize) {
			seen[string(page[:64])] = true
		}
	}
	if len(seen) < 9_500 {
		t.Errorf("%d of 10,000 pages differ", len(seen))
	}
}

func TestMatchFindsTheFirstWrongByte(t *testing.T) {
	o := Object{{Seed: 1, Size: 100}, {Seed: 2, Size: 0}, {Seed: 3, Size: 200_000}}
	good := slices.Concat(slices.Collect(o.pages(0, o.Size()))...)
	for _, at := range []int{0, 99, 100, 70_000, 200_099} {
		bad := bytes.Clone(good)
		bad[at] ^= 0x80
		_, _, err := Match(bytes.NewReader(bad), Range{}, o)
		if err == nil || !strings.Contains(err.Error(), strconv.Itoa(at)) {
			t.Errorf("flipped byte %d: %v", at, err)
		}
	}
	if _, _, err := Match(bytes.NewReader(good[50:150_000]), Range{50, 149_950}, o); err != nil {
		t.Errorf("good range: %v", err)
	}
}

// Ledgers identify payloads by seed, so changing the bytes of a seed requires a new ledger format.
func TestTheBytesOfASeedNeverChange(t *testing.T) {
	for c, want := range map[Content]string{{Seed: 1, Size: 100}: "2b4d73c011dec552ced0c99704612d18", {Seed: math.MaxUint64, Size: 1 << 20}: "804a02d40270f938353b23bef7d652ca"} {
		if got := c.MD5(); got != want {
			t.Errorf("%v has MD5 %s, want %s", c, got, want)
		}
	}
}

func TestMatchTakesOneObjectWhole(t *testing.T) {
	a, b, c := Content{Seed: 1, Size: 5000}, Content{Seed: 2, Size: 5000}, Content{Seed: 3, Size: 5000}
	match := func(sent ...Content) (int, error) {
		body := bytes.NewReader(slices.Concat(slices.Collect(Object(sent).pages(0, Object(sent).Size()))...))
		i, _, err := Match(iotest.OneByteReader(body), Range{}, Object{a, b}, Object{c, c}, Object{a})
		return i, err
	}
	if i, err := match(a); i != 2 || err != nil {
		t.Errorf("the third object is taken for %d, %v", i, err)
	}
	for name, sent := range map[string]Object{"parts in wrong order": {b, a}, "halves of two": {a, c}, "a part twice": {a, b, b}, "too short": {c}} {
		if _, err := match(sent...); !errors.Is(err, ErrDiffers) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
