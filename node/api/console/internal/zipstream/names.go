package zipstream

import (
	"fmt"
	"hash/maphash"
	"path"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

const (
	maxSegment   = 255 // bytes in a file name
	maxExtension = 32  // bytes that survive when a name is shortened
)

// device matches the names that Windows reserves, whatever their extension.
var device = regexp.MustCompile(`(?i)^(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// Names chooses entry names that stay inside the target folder and do not overwrite each other on
// Linux, macOS or Windows.
type Names struct {
	seed maphash.Seed
	// used has the hash of each path, with 0 for a folder, and for a file the last number given to
	// a duplicate. A hash collision only causes a needless rename.
	used map[uint64]int
}

// NewNames returns the names of an empty archive.
func NewNames() *Names { return &Names{maphash.MakeSeed(), map[uint64]int{}} }

// Memory returns an upper estimate of the bytes in use.
func (n *Names) Memory() int { return 40 * len(n.used) }

// File returns a name that no other file or folder has.
func (n *Names) File(wanted string) string {
	folder, base := path.Split(wanted)
	folder, base = n.Folder(folder), SafeSegment(base)
	name := folder + base
	first := n.hash(name)
	for number := max(n.used[first], 1) + 1; ; number++ {
		id := n.hash(name)
		if _, taken := n.used[id]; !taken {
			n.used[id] = 1
			return name
		}
		if n.used[first] > 0 {
			n.used[first] = number
		}
		name = folder + fit(base, fmt.Sprintf(" (%d)", number))
	}
}

// Folder returns a name that no file has. Both names are empty or end in a slash.
func (n *Names) Folder(wanted string) string {
	name := ""
	for wanted != "" {
		var base string
		base, wanted, _ = strings.Cut(wanted, "/")
		base = SafeSegment(base)
		segment, id := base, n.hash(name+base)
		for number := 2; n.used[id] > 0; number++ {
			segment = fit(base, fmt.Sprintf(" (%d)", number))
			id = n.hash(name + segment)
		}
		n.used[id] = 0
		name += segment + "/"
	}
	return name
}

// hash is equal for names that a file system may treat as the same.
func (n *Names) hash(name string) uint64 {
	return maphash.String(n.seed, norm.NFD.String(cases.Fold().String(strings.ToUpper(norm.NFD.String(name)))))
}

// SafeSegment returns a valid name for one file or folder.
func SafeSegment(s string) string {
	s = fit(strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control) || strings.ContainsRune(`<>:"/\|?*`, r) {
			return '_'
		}
		return r
	}, s), "")
	if s == "" || device.MatchString(s) {
		s = fit("_"+s, "")
	}
	kept := strings.TrimRight(s, ". ") // Windows drops these, and this covers "." and ".."
	return kept + strings.Repeat("_", len(s)-len(kept))
}

// fit inserts a suffix before the extension, and shortens the name if necessary.
func fit(name, suffix string) string {
	if extension := path.Ext(name); len(extension) <= maxExtension && extension != name {
		name, suffix = strings.TrimSuffix(name, extension), suffix+extension
	}
	return strings.ToValidUTF8(name[:min(len(name), maxSegment-len(suffix))], "") + suffix
}
