package mc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// deleteBatch is the most keys that DeleteObjects takes.
const deleteBatch = 1000

func remove(s *session, flags flagSet) action {
	recursive, force, versions := flags.bool("recursive r"), flags.bool("force"), flags.bool("versions")
	flags.bool("dangerous") // it matters only for a whole alias, which is always refused
	return func(ctx context.Context, operands []string) error {
		if (*recursive || *versions) && !*force {
			return errors.New("--recursive and --versions need --force, because they cannot be undone")
		}
		return forEach(operands, func(operand string) error {
			l, err := s.locateBucket(operand, true)
			if err = cmp.Or(err, l.checkRemovable(operand)); err != nil {
				return err
			}
			if l.key() == "" && !*recursive {
				return fmt.Errorf(`%s is a bucket; use "mc rb", or --recursive --force for its objects`, l)
			}
			return l.failed("remove", l.deleteAll(ctx, l.toRemove(ctx, *recursive, *versions), s.printRemoved))
		})
	}
}

// toRemove lists what "mc rm" deletes.
func (l location) toRemove(ctx context.Context, recursive, versions bool) listing {
	switch {
	case recursive && versions:
		return l.versions(ctx)
	case recursive:
		return l.objects(ctx, true)
	}
	return listingOf(func(visit func(entry) bool) error {
		if !versions {
			e, _, err := l.head(ctx)
			if hasCode(err, "Forbidden", "BadRequest") { // the key may only delete, or the object has its own encryption key
				e, err = entry{location: l}, nil
			}
			if err == nil {
				visit(entry{location: e.location}) // without its version, so that a versioned bucket keeps the data
			}
			return err
		}
		for e, err := range l.versions(ctx) {
			if err != nil || e.path == l.path && !visit(e) {
				return err
			}
		}
		return nil
	})
}

func (s *session) printRemoved(e entry) {
	s.printf(fields{"key": e.String(), "versionID": e.version}, "Removed `%s`.", e)
}

// deleteAll deletes entries of l's bucket, and calls deleted for each that is gone.
func (l location) deleteAll(ctx context.Context, entries listing, deleted func(entry)) error {
	var batch []entry
	for e, err := range entries {
		if err != nil {
			return err
		}
		if strings.ContainsFunc(e.path, func(r rune) bool { return !unicode.IsPrint(r) }) { // XML cannot carry all of them
			id := e.identifier()
			if _, err := l.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: new(l.bucket()), Key: id.Key, VersionId: id.VersionId}); err != nil {
				return err
			}
			deleted(e)
		} else if batch = append(batch, e); len(batch) == deleteBatch {
			if err := l.deleteObjects(ctx, batch, deleted); err != nil {
				return err
			}
			batch = nil
		}
	}
	return l.deleteObjects(ctx, batch, deleted)
}

func (e entry) identifier() types.ObjectIdentifier {
	id := types.ObjectIdentifier{Key: new(e.key())}
	if e.version != "" {
		id.VersionId = &e.version
	}
	return id
}

func (l location) deleteObjects(ctx context.Context, batch []entry, deleted func(entry)) error {
	if len(batch) == 0 {
		return nil
	}
	request := &types.Delete{Quiet: new(true)}
	for _, e := range batch {
		request.Objects = append(request.Objects, e.identifier())
	}
	out, err := l.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: new(l.bucket()), Delete: request})
	if err != nil {
		return err
	}
	refused := map[string]bool{}
	for _, e := range out.Errors {
		refused[aws.ToString(e.Key)] = true
	}
	for _, e := range batch {
		if !refused[e.key()] {
			deleted(e)
		}
	}
	if len(out.Errors) > 0 {
		first := out.Errors[0]
		return fmt.Errorf("%q: %s (%s); refused deletes: %d", aws.ToString(first.Key), aws.ToString(first.Message), aws.ToString(first.Code), len(out.Errors))
	}
	return nil
}
