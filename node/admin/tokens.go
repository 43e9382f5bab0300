package admin

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/textfile"
)

// Right is what the role of a token allows. Each includes those before it.
type Right int

// The values of Right.
const (
	RightMetrics Right = iota + 1 // scrape
	RightRead                     // view the cluster's state
	RightAdmin                    // everything
)

var roles = []string{RightMetrics: "metrics", RightRead: "read", RightAdmin: "admin"}

// String returns the name of the role.
func (r Right) String() string { return roles[r] }

// Token is a bearer token, under the name by which audit records know it.
type Token struct {
	Name   string
	Right  Right
	Secret string
}

// Bounds of a line in a file of tokens, in bytes.
const (
	minToken     = 16
	maxTokenName = 64
)

// ReadTokens reads a file with lines "NAME ROLE TOKEN", where a word that begins with # begins
// a comment. It returns the good lines also if others are bad. No error quotes the file.
func ReadTokens(path string) (tokens []Token, err error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	var errs []error
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) // or a comment would hide the lines after a lone CR
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if comment := slices.IndexFunc(words, func(w string) bool { return w[0] == '#' }); comment >= 0 {
			words = words[:comment]
		}
		if len(words) == 0 {
			continue
		}
		if token, err := parseToken(words, tokens); err != nil {
			errs = append(errs, fmt.Errorf("%s: line %d: %w", path, i+1, err))
		} else {
			tokens = append(tokens, token)
		}
	}
	return tokens, errors.Join(errs...)
}

func parseToken(words []string, before []Token) (Token, error) {
	if len(words) != 3 {
		return Token{}, errors.New("expected three words: NAME ROLE TOKEN")
	}
	t := Token{Name: words[0], Right: Right(slices.Index(roles, words[1])), Secret: words[2]}
	switch {
	case len(t.Name) > maxTokenName:
		return Token{}, fmt.Errorf("the name has more than %d bytes", maxTokenName)
	case t.Right < RightMetrics:
		return Token{}, errors.New("the role must be metrics, read or admin")
	case len(t.Secret) < minToken:
		return Token{}, fmt.Errorf("the token has fewer than %d bytes", minToken)
	case slices.ContainsFunc(before, func(other Token) bool { return other.Secret == t.Secret }):
		return Token{}, errors.New("an earlier line has the same token")
	}
	return t, nil
}
