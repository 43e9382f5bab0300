package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/test/testtier"
)

const skipListPath = "tests/skips.txt"

// allowedSkip is one line of the list.
type allowedSkip struct {
	dir    string
	test   string // a pattern for path.Match
	reason string // how the message of the skip begins
}

type skipList []allowedSkip

func readSkipList(root string) (list skipList, err error) {
	text, err := os.ReadFile(filepath.Join(root, skipListPath))
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(string(text), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 4 {
			return nil, fmt.Errorf("%s:%d: want a package, a test, and the message of the skip with its reason", skipListPath, i+1)
		}
		list = append(list, allowedSkip{fields[0], fields[1], strings.Join(fields[2:], " ")})
	}
	return list, nil
}

func (s allowedSkip) names(id testID) bool {
	matches, err := path.Match(s.test, id.name)
	return s.dir == id.dir && err == nil && matches
}

func (l skipList) allows(id testID, reason string) bool {
	return slices.ContainsFunc(l, func(s allowedSkip) bool { return s.names(id) && strings.HasPrefix(reason, s.reason) })
}

// validate refuses a line for a test that does not exist on any platform.
func (l skipList) validate(root string) error {
	for _, s := range l {
		s.test, _, _ = strings.Cut(s.test, "/")
		tests, err := testsIn(root, s.dir, anyFile)
		if err != nil {
			return err
		}
		if !s.namesAny(tests) {
			return fmt.Errorf("%s lists %s %s, which does not exist", skipListPath, s.dir, s.test)
		}
	}
	return nil
}

func (s allowedSkip) namesAny(tests map[testID]testtier.Tier) bool {
	for id := range tests {
		if s.names(id) {
			return true
		}
	}
	return false
}
