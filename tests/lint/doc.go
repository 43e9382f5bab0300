// Package lint enforces the rules of this repository as ordinary tests: allowed imports, the owner
// of each third-party module, package comments, line length, that the released Go API is kept, and
// that the manual is complete and its links work.
//
// The tests read source files directly. A test that ran "go list" would return a cached result
// after a forbidden import was added.
package lint
