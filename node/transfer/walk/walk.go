// Package walk lists a bucket of another S3 store folder by folder, in bounded memory and in
// whatever order the store uses.
//
// MinIO reads a limited number of objects for a page, and counts those that it skips on the way to
// the page's start. If it skips many, such as app-worker/* on the way to app/x, it reports the end
// of the listing too early. A walk avoids most of this, because a folder's listing does not enter
// other folders. It also asks for more after the end of every folder that took several pages.
//
// A walk cannot find what a store leaves out of every listing. MinIO hides a/b while a exists; see source.Census.
package walk

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	delimiter = "/"
	// maxHeld limits the bytes of folder names that wait for their turn. Beyond it, a folder is
	// listed together with its subfolders.
	maxHeld = 16 << 20
	// maxFolder limits the depth of a walk. S3 keys have at most 1,024 bytes.
	maxFolder = 4096
)

// Store lists a bucket. *remote.Client is one.
type Store interface {
	Browse(ctx context.Context, q remote.Query) (remote.Listing, error)
}

// Options selects what to walk. The zero value selects all current objects.
type Options struct {
	Prefix   string
	Versions bool // versions and delete markers
}

// Bucket calls visit for each page of entries, and stops at the first error. Pages are not empty
// and come in no particular order. The versions of a key come in the store's order, but other pages
// may come between them. An entry is visited twice only if the store lists it twice.
func Bucket(ctx context.Context, store Store, o Options, visit func([]remote.Entry) error) error {
	w := walker{store: store, versions: o.Versions, visit: visit}
	return w.folder(ctx, o.Prefix)
}

type walker struct {
	store    Store
	versions bool
	visit    func([]remote.Entry) error
	held     int
}

// progress is how far the listing of one folder has come.
type progress struct {
	done       string // names up to this one were visited by an earlier listing
	greatest   string // of the keys and folders so far
	isFolder   bool   // whether greatest is a folder
	lastFolder string
}

func (w *walker) folder(ctx context.Context, prefix string) error {
	q := remote.Query{Prefix: prefix, Versions: w.versions}
	if w.held < maxHeld {
		q.Delimiter = delimiter
	}
	p := &progress{}
	pages, err := w.list(ctx, q, p)
	if err != nil || pages == 1 { // a first page skips nothing
		return err
	}
	// A name above all that were seen is new in any listing order, so this visits nothing twice.
	for p.done != p.greatest {
		p.done, q.After = p.greatest, p.greatest
		if p.isFolder {
			// After app/, MinIO would skip app-1, app-2 and so on again. The next possible name is app0.
			q.After = strings.TrimSuffix(p.greatest, delimiter) + "0"
			if err := w.key(ctx, q.After, p); err != nil {
				return err
			}
		}
		if pages, err := w.list(ctx, q, p); pages == 0 && unsupported(err) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// unsupported reports whether the store has refused to start a listing after a key.
func unsupported(err error) bool {
	status := remote.Status(err)
	return remote.FromS3(err) && (status == http.StatusNotImplemented || status == http.StatusBadRequest)
}

// key visits the entries of one key, and marks everything up to it as done.
func (w *walker) key(ctx context.Context, key string, p *progress) error {
	for page, err := range Pages(ctx, w.store, remote.Query{Prefix: key, Delimiter: delimiter, Versions: w.versions}) {
		if err != nil {
			return err
		}
		entries := slices.DeleteFunc(page.Entries, func(e remote.Entry) bool { return e.Key != key })
		if len(entries) == 0 {
			break // a store that ends listings early sorts them, so the key comes first
		}
		p.done, p.greatest, p.isFolder = key, key, false
		if err := w.visit(entries); err != nil {
			return err
		}
	}
	return nil
}

// list follows one listing to its end and enters its folders. It returns the number of pages.
func (w *walker) list(ctx context.Context, q remote.Query, p *progress) (pages int, err error) {
	for page, err := range Pages(ctx, w.store, q) {
		if err != nil {
			return pages, err
		}
		pages++
		entries, folders := p.advance(q.Prefix, page)
		if len(entries) > 0 {
			if err := w.visit(entries); err != nil {
				return pages, err
			}
		}
		if err := w.enter(ctx, folders); err != nil {
			return pages, err
		}
	}
	return pages, nil
}

// advance returns what is new in a page.
func (p *progress) advance(prefix string, page remote.Listing) (entries []remote.Entry, folders []string) {
	// Some stores repeat a folder on the next page, or list it within itself.
	folders = slices.DeleteFunc(page.Folders, func(f string) bool { return f <= p.done || f == prefix || f == p.lastFolder })
	if len(folders) > 0 {
		p.lastFolder = folders[len(folders)-1]
	}
	slices.Sort(folders)
	folders = slices.Compact(folders)
	if n := len(folders); n > 0 && folders[n-1] > p.greatest {
		p.greatest, p.isFolder = folders[n-1], true
	}
	for _, e := range page.Entries {
		// An object that is named like a folder is in that folder's own listing.
		if _, isFolder := slices.BinarySearch(folders, e.Key); isFolder || e.Key <= p.done {
			continue
		}
		entries = append(entries, e)
		if e.Key > p.greatest {
			p.greatest, p.isFolder = e.Key, false
		}
	}
	return entries, folders
}

func (w *walker) enter(ctx context.Context, folders []string) error {
	size := 0
	for _, f := range folders {
		if len(f) > maxFolder {
			return fmt.Errorf("%w: the listing has a folder of more than %d bytes", remote.ErrMalformed, maxFolder)
		}
		size += len(f)
	}
	w.held += size
	defer func() { w.held -= size }()
	for _, f := range folders {
		if err := w.folder(ctx, f); err != nil {
			return err
		}
	}
	return nil
}
