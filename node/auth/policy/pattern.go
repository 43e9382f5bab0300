package policy

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"
)

// What the patterns of one request may cost, in bytes compared. One side of the
// comparison is in a setting and the other in the request, and clients choose the
// length and the number of both.
const (
	maxEffort     = 16 << 20 // enough for any policy and one key
	effortForKey  = 64 << 10 // besides, for each key of a request that names many
	patternEffort = 16       // of a pattern that is refused at a glance
)

// ErrTooCostly reports a request for which too many long patterns in the settings of
// its bucket would have to be compared.
var ErrTooCostly = errors.New("pattern matching limit exceeded")

// Effort is what is left of that. Below zero nothing matches any more and the answer is not to be trusted: the
// caller must check Err before it uses the result.
type Effort struct{ left int }

// NewEffort returns what one request may take.
func NewEffort() *Effort { return &Effort{maxEffort} }

// Err returns an error if too much was compared.
func (e *Effort) Err() error {
	if e.left < 0 {
		return ErrTooCostly
	}
	return nil
}

// spend takes n from the effort, and reports whether there was that much.
func (e *Effort) spend(n int) bool {
	e.left -= n
	return e.left >= 0
}

// ForKeys raises the limit for a request that lists n keys.
func (e *Effort) ForKeys(n int) { e.left += n * effortForKey }

// maxFuzzy bounds the texts between two stars of a pattern with question marks, in
// characters, so that looking for one takes a time like the length of what it is in.
const maxFuzzy = 64

// IsGlob reports whether Glob takes a pattern.
func IsGlob(pattern string) bool {
	if !strings.Contains(pattern, "?") {
		return true
	}
	texts := strings.Split(pattern, "*")
	return len(texts) < 3 || !slices.ContainsFunc(texts[1:len(texts)-1], func(text string) bool { return utf8.RuneCountInString(text) > maxFuzzy })
}

// Glob matches a pattern in which * stands for any text and ? for any character.
func (e *Effort) Glob(pattern, s string) bool {
	if !strings.Contains(pattern, "?") {
		return e.Like(pattern, s)
	}
	if e.left -= 8 * (patternEffort + len(pattern) + len(s)); e.left < 0 || !IsGlob(pattern) {
		return false
	}
	rest := []rune(s)
	var texts [][]rune
	for text := range strings.SplitSeq(pattern, "*") {
		texts = append(texts, []rune(text))
	}
	head, tail := texts[0], texts[len(texts)-1]
	if len(texts) == 1 {
		return len(rest) == len(head) && beginsLike(rest, head)
	}
	if len(rest) < len(head)+len(tail) || !beginsLike(rest, head) || !beginsLike(rest[len(rest)-len(tail):], tail) {
		return false
	}
	rest = rest[len(head) : len(rest)-len(tail)]
	for _, text := range texts[1 : len(texts)-1] {
		for !beginsLike(rest, text) {
			if len(rest) == 0 {
				return false
			}
			rest = rest[1:]
		}
		rest = rest[len(text):]
	}
	return true
}

// beginsLike compares the begin of s with a text in which ? stands for any character.
func beginsLike(s, text []rune) bool {
	if len(s) < len(text) {
		return false
	}
	for i, c := range text {
		if c != '?' && c != s[i] {
			return false
		}
	}
	return true
}

// Like matches a pattern in which * stands for any text. The texts between two
// stars are looked for from left to right, each once and behind the one before,
// so it takes a time like the sum of the lengths.
func (e *Effort) Like(pattern, s string) bool {
	e.left -= patternEffort + len(pattern)
	if e.left < 0 {
		return false
	}
	head, rest, wild := strings.Cut(pattern, "*")
	if !wild {
		return s == pattern
	}
	last := strings.LastIndexByte(rest, '*') + 1
	between, tail := rest[:last], rest[last:]
	if len(s) < len(head)+len(tail) || !strings.HasPrefix(s, head) || !strings.HasSuffix(s, tail) {
		return false
	}
	if between == "" {
		return true
	}
	if e.left -= len(s); e.left < 0 {
		return false
	}
	s = s[len(head) : len(s)-len(tail)]
	for text := range strings.SplitSeq(between, "*") {
		at := strings.Index(s, text)
		if at < 0 {
			return false
		}
		s = s[at+len(text):]
	}
	return true
}
