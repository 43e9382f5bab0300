//go:build !unix

package main

import "os/exec"

// cancelAsGroup does nothing without process groups: the end of the context kills only the command.
func cancelAsGroup(*exec.Cmd) {}

func runAttached(command *exec.Cmd) error { return command.Run() }
