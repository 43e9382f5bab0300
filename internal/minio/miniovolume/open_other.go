//go:build !linux

package miniovolume

import (
	"errors"
	"os"
)

type openMode uint64

const (
	asFile openMode = iota
	asFolder
	forStat
)

func openWithoutLinks(*os.File, string, openMode) (*os.File, error) {
	return nil, errors.ErrUnsupported
}
