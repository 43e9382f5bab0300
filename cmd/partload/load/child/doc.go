// Package child starts commands that the terminal's Ctrl-C does not reach, so that partload decides
// when they end.
package child
