package miniovolume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

// Extract writes a new MinIO volume to dir, which must be empty and outside this volume. It has MinIO's configuration,
// and the keys whose metadata shows that this package cannot read one of their versions or, with all, every key.
// MinIO starts on it even if this volume is partly freed. Extract returns the number of keys.
func (v *Volume) Extract(ctx context.Context, dir string, all bool) (keys int, err error) {
	if err := v.checkDestination(dir); err != nil {
		return 0, err
	}
	format, err := v.readFile(formatFile, maxFormatSize)
	if err != nil {
		return 0, err
	}
	buckets, err := v.Buckets()
	if err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			err = fmt.Errorf("%w; the copy in %q is incomplete, so delete it before you try again", err, dir)
		}
	}()
	x := &extraction{volume: v, dir: dir, all: all}
	for _, b := range buckets {
		if err := x.copyBucket(ctx, b); err != nil {
			return 0, err
		}
	}
	if x.keys == 0 {
		return 0, nil
	}
	if err := x.copyExisting(ctx, SystemBucket+"/config", SystemBucket+"/backend-encrypted"); err != nil {
		return 0, err
	}
	original, _ := minioFormat(format)
	return x.keys, x.create(formatFile, func(w io.Writer) error {
		_, err := w.Write(original)
		return err
	})
}

func (v *Volume) checkDestination(dir string) error {
	from, errFrom := filepath.Abs(v.dir)
	to, errTo := filepath.Abs(dir)
	if err := cmp.Or(errFrom, errTo); err != nil {
		return err
	}
	if vfs.Within(vfs.Resolve(to), vfs.Resolve(from)) {
		return fmt.Errorf("%q is inside the volume, where it would look like a bucket; choose another directory", dir)
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !vfs.IsSystemEntry(e.Name()) }) {
		return fmt.Errorf("%q is not empty; choose a new directory", dir)
	}
	return nil
}

// extraction is one call of Extract. It makes no hard links, through which MinIO could change the originals.
type extraction struct {
	volume *Volume
	dir    string
	all    bool
	keys   int
}

// copyBucket leaves out a bucket without keys to copy.
func (x *extraction) copyBucket(ctx context.Context, b Bucket) error {
	before := x.keys
	for o, err := range x.volume.Walk(b.Name, "", "") {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if !x.all && o.Unreadable == nil && !slices.ContainsFunc(o.Versions, func(v Version) bool { return v.Unreadable != nil }) {
			continue
		}
		if o.Unreadable != nil && IsIOError(o.Unreadable) {
			return o.Unreadable
		}
		if err := x.copyExisting(ctx, x.namesOf(b.Name, o)...); err != nil {
			return err
		}
		x.keys++
	}
	if x.keys == before {
		return nil
	}
	folder := SystemBucket + "/buckets/" + b.Name + "/"
	names := []string{folder + ".metadata.bin"}
	for _, s := range b.settings() {
		names = append(names, folder+s.file)
	}
	return x.copyExisting(ctx, names...)
}

// namesOf returns the files and folders that may belong to a key.
func (x *extraction) namesOf(bucket string, o Object) []string {
	if x.volume.format == FormatFS {
		return []string{bucket + "/" + o.Key, fsMetaFile(bucket, o.Key)}
	}
	folder, _ := xlFolder(bucket, o.Key)
	if o.Unreadable != nil {
		return []string{folder}
	}
	return append(o.partFiles(), folder+"/"+xlMeta)
}

// copyExisting copies files, and folders with all their content. It leaves out symbolic links.
func (x *extraction) copyExisting(ctx context.Context, names ...string) error {
	for _, name := range names {
		info, err := x.volume.root.Lstat(name)
		switch {
		case isAbsent(err):
			continue
		case err != nil:
		case info.IsDir():
			err = x.copyFolder(ctx, name)
		case info.Mode().IsRegular():
			err = x.copyFile(name)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (x *extraction) copyFolder(ctx context.Context, folder string) error {
	entries, err := x.volume.firstEntries(folder, -1)
	if err != nil {
		return err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = folder + "/" + e.Name()
	}
	return x.copyExisting(ctx, names...)
}

func (x *extraction) copyFile(name string) error {
	f, _, err := x.volume.openFile(name)
	if err != nil {
		return fmt.Errorf("copy %q: %w", name, err)
	}
	defer f.Close()
	return x.create(name, func(w io.Writer) error {
		_, err := io.Copy(w, f)
		return err
	})
}

// create writes a file durably, because the operator may discard the original next.
func (x *extraction) create(name string, write func(io.Writer) error) error {
	full := filepath.Join(x.dir, name)
	if err := vfs.MkdirAll(vfs.OS{}, filepath.Dir(full)); err != nil {
		return err
	}
	return vfs.ReplaceFileFunc(vfs.OS{}, full, filepath.Join(x.dir, vfs.TempSuffix), write)
}
