package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// testID names a test or a subtest.
type testID struct {
	dir  string // of its package, from the root of the repository
	name string
}

func (id testID) String() string { return id.dir + " " + id.name }

func (id testID) isSubtest() bool { return strings.Contains(id.name, "/") }

// topLevel returns the test that a subtest belongs to.
func (id testID) topLevel() testID {
	id.name, _, _ = strings.Cut(id.name, "/")
	return id
}

func (id testID) compare(other testID) int {
	return cmp.Or(cmp.Compare(id.dir, other.dir), cmp.Compare(id.name, other.name))
}

type outcome string

const (
	passed outcome = "passed"
	// failed includes a test that did not finish, and a skip that is not listed.
	failed outcome = "failed"
	// skipped is a skip that is listed.
	skipped outcome = "skipped"
	// inSoak is a test that is left to the soak.
	inSoak outcome = "soak"
	// deferred is a test that is left to another later tier, or to a run without the race detector.
	deferred outcome = "deferred"
)

// result is one run of one test, and one line of a record file.
type result struct {
	Dir     string  `json:"package"`
	Test    string  `json:"test"`
	Outcome outcome `json:"outcome"`
	Seconds float64 `json:"seconds"`
	Reason  string  `json:"reason,omitempty"`
}

func (r result) id() testID { return testID{r.Dir, r.Test} }

func appendResults(path string, results []result) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	encoder := json.NewEncoder(file)
	for _, r := range results {
		if err := encoder.Encode(r); err != nil {
			return errors.Join(err, file.Close())
		}
	}
	return file.Close()
}

func readResults(paths []string) (results []result, err error) {
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		for decoder := json.NewDecoder(strings.NewReader(string(text))); ; {
			var r result
			err := decoder.Decode(&r)
			if err == io.EOF {
				break
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
			results = append(results, r)
		}
	}
	return results, nil
}
