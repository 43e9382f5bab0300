package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// boltFile reads a bbolt file directly, without using bbolt, and validates its B+tree. This is needed because
// bbolt trusts whatever it reads. A page that points back to itself crashes the process with an endless recursion.
// If the newest meta page is damaged, bbolt silently falls back to the previous meta page and loses the last
// transaction. boltLog, which stores the Raft log in bbolt, therefore uses boltFile to validate pages before bbolt
// reads them.
//
// The format is version 2 of bbolt's file format. The file consists of pages of logPageSize bytes. A page whose
// contents do not fit continues in the pages after it, called overflow pages. The first two pages are meta pages,
// which point to the root of the tree and are written alternately: a transaction writes the changed parts of the
// tree to free pages, and then overwrites the older meta page. Keys are grouped in buckets, each with its own
// tree, and the root bucket lists the other buckets.
//
// Numbers are in native byte order. Sizes in bytes are given in parentheses.
//
//	page      page number (8), kind (2), number of elements (2), number of overflow pages (4),
//	          the elements (16 each), and then their keys and values
//	meta      magic (4), version (4), page size (4), flags (4), root bucket (16), freelist (8),
//	          pages in use (8), transaction ID (8), FNV-64a checksum of these fields (8)
//	branch    an element of a branch page: offset of the key from the element (4),
//	          key size (4), child page (8)
//	leaf      an element of a leaf page: flags (4), offset of the key from the element (4),
//	          key size (4), value size (4)
//	bucket    the value of a leaf element with flag 1: root page (8), sequence (8).
//	          If the root page is 0, the bucket's only page follows inline.
type boltFile struct {
	f io.ReaderAt
	// preallocated memory from which allocPage takes page buffers; once it is used up, they come from the heap
	scratch []byte
}

const (
	logPageSize = 4096

	boltMagic      = 0xED0CDAED
	boltVersion    = 2
	boltHeader     = 16
	boltElement    = 16
	boltMetaSize   = 64
	boltBranch     = 0x01
	boltLeaf       = 0x02
	boltBucketFlag = 0x01
	boltMaxDepth   = 16 // a deeper tree would have more pages than any disk can hold
)

// boltMeta holds the relevant fields of a meta page.
type boltMeta struct {
	root uint64 // the root page of the root bucket
	used uint64 // the number of pages in use; valid page numbers are lower
	txid uint64
}

func openBoltFile(path string) (*boltFile, *os.File, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	return &boltFile{f: f}, f, nil
}

// read fills b from the given file offset. It reports an early end of the file as damage (disk.ErrDamaged), and
// other I/O errors as ordinary errors.
func (f *boltFile) read(b []byte, at int64) error {
	n, err := f.f.ReadAt(b, at)
	if n == len(b) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		return disk.Damagef("log", "file ends at %d", at+int64(n))
	}
	return fmt.Errorf("read log: %w", err)
}

// meta returns the newer of the two meta pages. Both must be valid, and their transaction IDs must be consecutive.
func (f *boltFile) meta() (boltMeta, error) {
	one, err := f.metaAt(0)
	if err != nil {
		return boltMeta{}, err
	}
	two, err := f.metaAt(1)
	if err != nil {
		return boltMeta{}, err
	}
	if one.txid < two.txid {
		one, two = two, one
	}
	if one.txid != two.txid+1 {
		return boltMeta{}, disk.Damagef("log", "meta pages of transactions %d and %d", one.txid, two.txid)
	}
	return one, nil
}

func (f *boltFile) metaAt(page int64) (boltMeta, error) {
	var b [boltMetaSize]byte
	if err := f.read(b[:], page*logPageSize+boltHeader); err != nil {
		return boltMeta{}, err
	}
	return parseBoltMeta(b[:])
}

func parseBoltMeta(b []byte) (m boltMeta, err error) {
	order := binary.NativeEndian
	switch {
	case fnvOf(b[:boltMetaSize-8]) != order.Uint64(b[boltMetaSize-8:]):
		return m, disk.Damagef("log", "checksum of a meta page")
	case order.Uint32(b) != boltMagic, order.Uint32(b[4:]) != boltVersion, order.Uint32(b[8:]) != logPageSize:
		return m, fmt.Errorf("log: bbolt file of version %d with pages of %d bytes", order.Uint32(b[4:]), order.Uint32(b[8:]))
	}
	return boltMeta{root: order.Uint64(b[16:]), used: order.Uint64(b[40:]), txid: order.Uint64(b[48:])}, nil
}

func fnvOf(b []byte) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write(b) // a hash never returns an error
	return sum.Sum64()
}

// boltPage is a validated page: all its elements lie within the page, and their keys are in ascending order.
type boltPage struct {
	b      []byte
	number uint64
	branch bool
	count  int
}

// page reads and validates one page, together with its overflow pages.
func (f *boltFile) page(m boltMeta, number uint64) (boltPage, error) {
	if number < 2 || number >= m.used {
		return boltPage{}, disk.Damagef("log", "page %d of %d", number, m.used)
	}
	b := f.allocPage()
	if err := f.read(b, int64(number)*logPageSize); err != nil {
		return boltPage{}, err
	}
	if more := uint64(binary.NativeEndian.Uint32(b[12:])); more > 0 {
		if more >= m.used-number {
			return boltPage{}, disk.Damagef("log", "page %d goes on in %d more", number, more)
		}
		rest := make([]byte, more*logPageSize)
		if err := f.read(rest, int64(number+1)*logPageSize); err != nil {
			return boltPage{}, err
		}
		b = append(b, rest...)
	}
	return parseBoltPage(b, number)
}

// allocPage returns a buffer for one page.
func (f *boltFile) allocPage() []byte {
	if len(f.scratch) < logPageSize {
		return make([]byte, logPageSize)
	}
	b := f.scratch[:logPageSize:logPageSize]
	f.scratch = f.scratch[logPageSize:]
	return b
}

func parseBoltPage(b []byte, number uint64) (boltPage, error) {
	order := binary.NativeEndian
	if len(b) < boltHeader {
		return boltPage{}, disk.Damagef("log", "page of %d bytes", len(b))
	}
	kind := order.Uint16(b[8:])
	p := boltPage{b: b, number: number, branch: kind == boltBranch, count: int(order.Uint16(b[10:]))}
	switch {
	case order.Uint64(b) != number:
		return p, disk.Damagef("log", "page %d says it is %d", number, order.Uint64(b))
	case kind != boltBranch && kind != boltLeaf:
		return p, disk.Damagef("log", "page %d is of kind %#x", number, kind)
	case boltHeader+p.count*boltElement > len(b), p.branch && p.count == 0:
		return p, disk.Damagef("log", "page %d has %d elements", number, p.count)
	}
	for i := range p.count {
		e := p.element(i)
		offset, sizes := uint64(order.Uint32(e)), uint64(order.Uint32(e[4:]))
		if !p.branch {
			offset, sizes = uint64(order.Uint32(e[4:])), uint64(order.Uint32(e[8:]))+uint64(order.Uint32(e[12:]))
		}
		if offset < boltElement || offset+sizes > uint64(len(e)) {
			return p, disk.Damagef("log", "page %d, element %d reaches outside it", number, i)
		}
		if i > 0 && bytes.Compare(p.key(i-1), p.key(i)) >= 0 {
			return p, disk.Damagef("log", "page %d, element %d is out of order", number, i)
		}
	}
	return p, nil
}

// element returns the bytes of the page from the start of element i to the end of the page.
func (p boltPage) element(i int) []byte { return p.b[boltHeader+i*boltElement:] }

func (p boltPage) key(i int) []byte {
	e, at := p.element(i), 0
	if !p.branch {
		at = 4
	}
	offset, size := binary.NativeEndian.Uint32(e[at:]), binary.NativeEndian.Uint32(e[at+4:])
	return e[offset:][:size]
}

func (p boltPage) value(i int) []byte {
	e := p.element(i)
	offset := binary.NativeEndian.Uint32(e[4:]) + binary.NativeEndian.Uint32(e[8:])
	return e[offset:][:binary.NativeEndian.Uint32(e[12:])]
}

func (p boltPage) child(i int) uint64 { return binary.NativeEndian.Uint64(p.element(i)[8:]) }
func (p boltPage) flags(i int) uint32 { return binary.NativeEndian.Uint32(p.element(i)) }

// bounds is the range of keys that a page may hold. low is inclusive. high is exclusive, and nil if there is no
// upper limit.
type bounds struct{ low, high []byte }

func (p boltPage) within(b bounds) error {
	if p.count > 0 && (bytes.Compare(p.key(0), b.low) < 0 || b.high != nil && bytes.Compare(p.key(p.count-1), b.high) >= 0) {
		return disk.Damagef("log", "page %d has keys of another", p.number)
	}
	return nil
}

// childBounds returns the bounds of child i of the branch page p, whose own bounds are b.
func (p boltPage) childBounds(i int, b bounds) bounds {
	if i+1 < p.count {
		return bounds{p.key(i), p.key(i + 1)}
	}
	return bounds{p.key(i), b.high}
}

// find returns the leaf page that holds key, or that would hold it. It validates every page on the path from root
// to that leaf.
func (f *boltFile) find(m boltMeta, root uint64, key []byte) (boltPage, error) {
	var b bounds
	for range boltMaxDepth {
		p, err := f.page(m, root)
		if err == nil {
			err = p.within(b)
		}
		if err != nil || !p.branch {
			return p, err
		}
		i := p.search(key)
		root, b = p.child(i), p.childBounds(i, b)
	}
	return boltPage{}, disk.Damagef("log", "tree is more than %d pages deep", boltMaxDepth)
}

// search returns the index of the last element whose key is at most key, or 0 if there is no such element.
func (p boltPage) search(key []byte) int {
	at := 0
	for i := range p.count {
		if bytes.Compare(p.key(i), key) <= 0 {
			at = i
		}
	}
	return at
}

// pathBuffers is a pool of buffers, each large enough for the pages of a typical path through the tree.
var pathBuffers = sync.Pool{New: func() any { return new([8 * logPageSize]byte) }}

// checkPath validates every page that bbolt follows to find key in bucket.
func (f *boltFile) checkPath(m boltMeta, bucket string, key []byte) error {
	scratch := pathBuffers.Get().(*[8 * logPageSize]byte)
	defer pathBuffers.Put(scratch)
	_, err := (&boltFile{f.f, scratch[:]}).path(m, bucket, key)
	return err
}

func (f *boltFile) path(m boltMeta, bucket string, key []byte) (leaf boltPage, _ error) {
	p, err := f.find(m, m.root, []byte(bucket))
	if err != nil {
		return leaf, err
	}
	i := p.search([]byte(bucket))
	if p.count == 0 || string(p.key(i)) != bucket || p.flags(i) != boltBucketFlag {
		return leaf, disk.Damagef("log", "bucket %q is not there", bucket)
	}
	root, err := f.bucket(p.value(i), func(inline boltPage) error { leaf = inline; return nil })
	if err == nil && root != 0 {
		return f.find(m, root, key)
	}
	return leaf, err
}

// bucket parses `value`, which describes a bbolt bucket, and returns the number of that bucket's root page. If the
// bucket's only page is stored within `value`, the method passes that page to the callback `inline` and returns 0.
func (f *boltFile) bucket(value []byte, inline func(boltPage) error) (root uint64, err error) {
	if len(value) < 16 {
		return 0, disk.Damagef("log", "bucket of %d bytes", len(value))
	}
	if root = binary.NativeEndian.Uint64(value); root != 0 {
		return root, nil
	}
	p, err := parseBoltPage(value[16:], 0)
	if err != nil {
		return 0, err
	}
	return 0, inline(p)
}

// boltCheck holds the state of one validation of a whole tree.
type boltCheck struct {
	*boltFile
	meta  boltMeta
	seen  []uint64       // a bitmap of the pages visited so far
	visit func(boltPage) // if not nil, called for each leaf page, except those of the root bucket
}

// checkTree validates every reachable page. Each page must be referenced only once, must contain its own page
// number, and must hold only keys within the bounds that its parent sets. Only the root bucket may contain other
// buckets.
func (f *boltFile) checkTree(m boltMeta) error {
	c := &boltCheck{boltFile: f, meta: m}
	return c.tree(m.root, bounds{}, true, 0)
}

func (c *boltCheck) tree(number uint64, b bounds, buckets bool, depth int) error {
	if depth == boltMaxDepth {
		return disk.Damagef("log", "tree is more than %d pages deep", boltMaxDepth)
	}
	p, err := c.page(c.meta, number)
	if err != nil {
		return err
	}
	if err := errors.Join(c.markSeen(p), p.within(b)); err != nil {
		return err
	}
	if !p.branch {
		return c.leaf(p, buckets)
	}
	for i := range p.count {
		if err := c.tree(p.child(i), p.childBounds(i, b), buckets, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// markSeen marks p and its overflow pages as visited. It reports damage if any of them was visited before.
func (c *boltCheck) markSeen(p boltPage) error {
	for n := p.number; n < p.number+uint64(len(p.b)/logPageSize); n++ {
		if at := int(n / 64); at >= len(c.seen) {
			c.seen = slices.Grow(c.seen, at+1-len(c.seen))[:at+1]
		}
		if c.seen[n/64]&(1<<(n%64)) != 0 {
			return disk.Damagef("log", "page %d is in the tree twice", n)
		}
		c.seen[n/64] |= 1 << (n % 64)
	}
	return nil
}

func (c *boltCheck) leaf(p boltPage, buckets bool) error {
	if !buckets && c.visit != nil {
		c.visit(p)
	}
	for i := range p.count {
		switch flags := p.flags(i); {
		case !buckets && flags != 0, buckets && flags != boltBucketFlag:
			return disk.Damagef("log", "page %d, element %d has flags %#x", p.number, i, flags)
		case !buckets:
			continue
		}
		root, err := c.bucket(p.value(i), func(p boltPage) error {
			if p.branch {
				return disk.Damagef("log", "branch page in a bucket")
			}
			return c.leaf(p, false)
		})
		if err == nil && root != 0 {
			err = c.tree(root, bounds{}, false, 0)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
