package faults

import "errors"

var errNoFreeze = errors.New("freezing a process is not supported on Windows")

func (processDriver) freeze(int) error { return errNoFreeze }
func (processDriver) thaw(int) error   { return errNoFreeze }
