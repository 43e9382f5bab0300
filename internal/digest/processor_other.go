//go:build !amd64

package digest

import "crypto/md5"

func newMD5() Hash { return alone{md5.New()} }

func newPieces() Pieces { return newApart(newMD5()) }
