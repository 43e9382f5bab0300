package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkReports finds out before the run what would lose its report.
func (o *options) checkReports() error {
	for _, path := range o.reports {
		if ext := filepath.Ext(path); ext != ".html" && ext != ".json" && ext != ".csv" {
			return fmt.Errorf("invalid --report %q; use NAME.html, NAME.json or NAME.csv", path)
		}
		if err := probeReport(path, o.ledgerPath); err != nil {
			return unwritable("--report", path, err)
		}
	}
	return nil
}

// staleReports names the files that could be mistaken for the report of a run that did not start.
func (o *options) staleReports() (err error) {
	for _, path := range o.reports {
		if info, absent := os.Stat(path); absent == nil && info.Size() > 0 {
			err = errors.Join(err, fmt.Errorf("no report was written; %s is from an earlier run", path))
		}
	}
	return err
}

// probeReport opens the file of a report, and leaves it as it was.
func probeReport(path, ledgerPath string) error {
	info, absent := os.Stat(path)
	if absent == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		return nil // closing a pipe would end its reader
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	err = file.Close()
	if sameFile(path, ledgerPath) {
		err = fmt.Errorf("%s would overwrite the ledger; choose another file", path)
	}
	if !errors.Is(absent, fs.ErrNotExist) {
		return err
	}
	created, unresolved := filepath.EvalSymlinks(path)
	if unresolved != nil {
		return unresolved
	}
	return errors.Join(err, os.Remove(created))
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// unwritable explains why the file of a flag cannot be written. The path is absolute, because the working directory of a
// container is not obvious.
func unwritable(flag, path string, err error) error {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s: cannot write %s: %w; choose a file in an existing directory that you can write to", flag, path, cause.Err)
	}
	return fmt.Errorf("%s: %w", flag, err)
}
