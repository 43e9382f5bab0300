//go:build !cgo

package main

// trimMalloc has nothing to do: without cgo all memory is the Go runtime's.
func trimMalloc() {}
