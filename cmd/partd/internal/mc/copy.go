package mc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
)

var (
	errIsFolder = errors.New("it is a folder; add --recursive")
	errNoFiles  = errors.New("the folder has no files")
)

func copyObjects(s *session, flags flagSet) action {
	recursive, header := flags.bool("recursive r"), metadataFlags(flags)
	return func(ctx context.Context, operands []string) error {
		sources := operands[:len(operands)-1]
		target, err := s.locate(operands[len(operands)-1])
		if err != nil {
			return err
		}
		intoFolder := *recursive || target.isFolderTarget(ctx)
		if len(sources) > 1 && !intoFolder {
			return fmt.Errorf("several sources need a folder as the target; write %s/", target)
		}
		var transfers []transfer
		planned := forEach(sources, func(operand string) error {
			source, err := s.locateSource(operand, target, header)
			if err != nil {
				return err
			}
			entries, err := s.toCopy(ctx, source, *recursive)
			if errors.Is(err, errNoFiles) && len(sources) > 1 { // as in "cp -r folder/*"
				return nil
			}
			for _, e := range entries {
				t := transfer{e, target.asFolder(), e.nameIn(source.parent())}
				if !intoFolder {
					t.folder, t.name = target.parent(), target.nameIn(target.parent())
				}
				transfers = append(transfers, t)
			}
			return source.failed("copy", err)
		})
		return errors.Join(planned, s.transferAll(ctx, transfers, header))
	}
}

// isFolderTarget reports whether a copy goes into l, instead of becoming l.
func (l location) isFolderTarget(ctx context.Context) bool {
	switch {
	case l == l.asFolder():
		return true
	case l.isLocal():
		return isDir(l.path)
	case l.key() == "":
		return true
	}
	isFolder, _ := l.hasObjects(ctx) // a key that may only upload cannot list
	return isFolder
}

// locateSource reads the source of a copy to target. A local path becomes absolute, so that "." has a name.
func (s *session) locateSource(operand string, target location, header http.Header) (location, error) {
	source, err := s.locate(operand)
	switch {
	case err != nil:
		return source, err
	case source.isLocal() && target.isLocal():
		return source, fmt.Errorf(`neither %s nor %s begins with an alias; define one with "mc alias set", or copy local files with cp`, source, target)
	case target.isLocal() && len(header) > 0:
		return source, errors.New("--attr, --tags and --storage-class do not apply to local files")
	case target.isLocal():
		return source, checkLocalTarget(target, source.path == "")
	case source.isLocal():
		source.path, err = filepath.Abs(source.path)
		if strings.HasSuffix(operand, "/") {
			source = source.asFolder()
		}
	}
	return source, cmp.Or(err, target.checkWritable())
}

// toCopy returns the files or objects that a source of "mc cp" names.
func (s *session) toCopy(ctx context.Context, source location, recursive bool) (entries []entry, err error) {
	switch {
	case source.isLocal():
		e, err := localEntry(source)
		if err != nil {
			return nil, err
		}
		if !e.isFolder() {
			return []entry{e}, nil
		}
		if !recursive {
			return nil, errIsFolder
		}
		if entries, err = s.files(e.location); err != nil {
			return nil, err
		}
		if entries = slices.DeleteFunc(entries, entry.isFolder); len(entries) == 0 {
			return nil, errNoFiles
		}
		return entries, nil
	case recursive:
		if source, err = source.folderOrPrefix(ctx); err != nil {
			return nil, err
		}
		if entries, err = collect(source.objects(ctx, true)); err == nil && len(entries) == 0 {
			err = errNoObject
		}
		return slices.DeleteFunc(entries, entry.isFolder), err
	case source.key() == "" || source == source.asFolder():
		return nil, errIsFolder
	}
	e, _, err := source.head(ctx)
	if err != nil {
		return nil, err
	}
	return []entry{e}, nil
}
