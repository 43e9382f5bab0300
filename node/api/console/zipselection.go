package console

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/api/console/internal/zipstream"
)

// zipSelection is what a ZIP contains. Files, Folders and the entry names are relative to Prefix.
// The folder "" is Prefix itself.
type zipSelection struct {
	Bucket  string   `json:"bucket"`
	Prefix  string   `json:"prefix"`
	Files   []string `json:"files"`
	Folders []string `json:"folders"`
}

// decode reads and validates a selection.
func (s *zipSelection) decode(text []byte) error {
	notFolder := func(name string) bool { return name != "" && !strings.HasSuffix(name, "/") }
	tooLong := func(name string) bool { return len(s.Prefix)+len(name) > 1024 }
	switch err := strictjson.Unmarshal(text, s); {
	case err != nil:
		return invalid("The selection is malformed: %.200v", err)
	case s.Bucket == "" || len(s.Files)+len(s.Folders) == 0:
		return invalid("Select a bucket and at least one file or folder.")
	case notFolder(s.Prefix) || slices.ContainsFunc(s.Folders, notFolder):
		return invalid("The prefix and each folder must end in a slash.")
	case s.Prefix == "" && slices.Contains(s.Files, ""), slices.ContainsFunc(s.Files, tooLong), slices.ContainsFunc(s.Folders, tooLong):
		return invalid("A key must have 1 to 1,024 bytes.")
	}
	s.removeOverlaps()
	return nil
}

// removeOverlaps leaves each object selected once. A search can return a folder and its files.
func (s *zipSelection) removeOverlaps() {
	slices.Sort(s.Files)
	slices.Sort(s.Folders)
	outer := s.Folders[:0]
	for _, folder := range s.Folders {
		if len(outer) == 0 || !strings.HasPrefix(folder, outer[len(outer)-1]) {
			outer = append(outer, folder)
		}
	}
	s.Folders = outer
	s.Files = slices.DeleteFunc(slices.Compact(s.Files), func(file string) bool {
		i, found := slices.BinarySearch(outer, file)
		return found || i > 0 && strings.HasPrefix(file, outer[i-1])
	})
}

// fileName names the ZIP after the only folder in it, or else after the folder of the selection.
func (s *zipSelection) fileName() string {
	name := s.Bucket + "/" + s.Prefix
	if len(s.Folders) == 1 && len(s.Files) == 0 {
		name += s.Folders[0]
	}
	name = strings.TrimRight(name, "/")
	return zipstream.SafeSegment(name[strings.LastIndexByte(name, '/')+1:] + ".zip")
}
