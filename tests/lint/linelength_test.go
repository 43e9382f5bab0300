//go:build system

package lint

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// maxLineLength is in characters. A tab counts as one.
const maxLineLength = 140

func TestNewLinesAreShort(t *testing.T) {
	exempt := readList(t, "testdata/long-lines.txt")
	for path, text := range textFiles(t, `\.go$`) {
		for _, number := range longLines(text, exempt) {
			t.Errorf("%s:%d: a new or changed line may have at most %d characters", path, number, maxLineLength)
		}
	}
}

// longLines returns the numbers of the lines that are too long, unless their hashes are exempt.
func longLines(text string, exempt []string) (numbers []int) {
	for i, line := range strings.Split(text, "\n") {
		if utf8.RuneCountInString(line) > maxLineLength && !slices.Contains(exempt, lineHash(line)) {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// lineHash ignores white space, so that a line stays exempt when gofmt indents or aligns it differently.
func lineHash(line string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(strings.Join(strings.Fields(line), ""))))
}

func TestLongLinesAreRecognized(t *testing.T) {
	full := strings.Repeat("é", maxLineLength)
	old := "old " + full
	text := strings.Join([]string{full, "\t" + full, old, "\told   " + full, old + "!"}, "\n")
	if got, want := longLines(text, []string{lineHash(old)}), []int{2, 5}; !slices.Equal(got, want) {
		t.Errorf("got lines %v, want %v", got, want)
	}
}
