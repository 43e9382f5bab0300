package main

import (
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// A mutant that no longer fits the code proves nothing.
func TestEveryMutantFits(t *testing.T) {
	testtier.Gate(t)
	for _, m := range mutants {
		if _, err := m.plant("../.."); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}
