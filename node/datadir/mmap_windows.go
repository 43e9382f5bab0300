package datadir

import (
	"errors"
	"os"
)

func tryMmap(*os.File) error { return errors.ErrUnsupported }
