package kms

import (
	"errors"

	"github.com/partstore/partstore/metadata"
)

// Unusable reports whether err says that one key is missing, disabled, not granted or unavailable. Objects with
// other keys are not affected.
func Unusable(err error) bool {
	return errors.Is(err, ErrDenied) || errors.Is(err, ErrUnavailable) ||
		errors.Is(err, metadata.ErrKMSKeyDisabled) || errors.Is(err, metadata.ErrKMSKeyNotFound)
}
