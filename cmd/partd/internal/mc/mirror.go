package mc

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// mirroring is one run of "mc mirror".
type mirroring struct {
	*session
	source, target    location // folders
	overwrite, remove bool
	excluded          []*regexp.Regexp
}

func mirror(s *session, flags flagSet) action {
	m, header := &mirroring{session: s}, metadataFlags(flags)
	flags.boolVar(&m.overwrite, "overwrite force")
	flags.boolVar(&m.remove, "remove")
	flags.each("exclude", func(pattern string) error {
		wildcards := strings.NewReplacer(`\\`, `\\`, `\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))
		matcher, err := regexp.Compile("(?s)^" + wildcards + "$")
		m.excluded = append(m.excluded, matcher)
		return err
	})
	return func(ctx context.Context, operands []string) error {
		target, err := s.locate(operands[1])
		if err != nil {
			return err
		}
		source, err := s.locateSource(operands[0], target, header)
		if err != nil {
			return err
		}
		m.source, m.target = source.asFolder(), target.asFolder()
		if err := m.checkRemove(operands[1]); err != nil {
			return err
		}
		transfers, extra, err := m.plan(ctx)
		if err != nil {
			return err
		}
		if err := s.transferAll(ctx, transfers, header); err != nil || !m.remove {
			return err
		}
		return m.target.failed("remove from", m.removeAll(ctx, extra))
	}
}

func (m *mirroring) checkRemove(operand string) error {
	switch {
	case !m.remove || m.target.isLocal():
	case m.target.path == "":
		return errors.New("--remove needs a bucket as the target, not a whole alias")
	case !m.source.isLocal() && m.source.alias.URL == m.target.alias.URL && strings.HasPrefix(m.source.path, m.target.path):
		return fmt.Errorf("--remove would delete the source, because %s is inside %s", m.source, m.target)
	default:
		return m.target.checkRemovable(operand)
	}
	return nil
}

// contents returns everything in a folder, except what --exclude matches.
func (m *mirroring) contents(ctx context.Context, folder location) (entries []entry, err error) {
	if folder.isLocal() {
		entries, err = m.files(folder)
	} else if entries, err = collect(folder.objects(ctx, true)); err == nil && len(entries) == 0 && folder.key() != "" {
		err = fmt.Errorf("no object has this prefix: %w", fs.ErrNotExist)
	}
	return slices.DeleteFunc(entries, func(e entry) bool {
		name := e.nameIn(folder)
		return name == "" || slices.ContainsFunc(m.excluded, func(r *regexp.Regexp) bool { return r.MatchString(name) })
	}), err
}

// plan creates the missing buckets of a whole alias. It returns what to copy, and what only the target has.
func (m *mirroring) plan(ctx context.Context) (transfers []transfer, extra []entry, _ error) {
	sources, err := m.contents(ctx, m.source)
	if err != nil {
		return nil, nil, m.source.failed("read", err)
	}
	targets, err := m.contents(ctx, m.target)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, m.target.failed("read", err)
	}
	unmatched := map[string]entry{}
	for _, e := range targets {
		unmatched[e.nameIn(m.target)] = e
	}
	for _, e := range sources {
		t := transfer{e, m.target, e.nameIn(m.source)}
		old, exists := unmatched[t.name]
		delete(unmatched, t.name)
		switch to := t.to(); {
		case exists && !isOutdated(old, e):
		case exists && !m.overwrite: // scripts that run at every start rely on the exit status 0
			m.warnf("%s differs from its source and is kept; add --overwrite to replace it", to)
		case e.isFolder() && !to.isLocal() && to.key() == "":
			if err := to.createBucket(ctx, "", false); err != nil {
				return nil, nil, to.failed("create", err)
			}
			m.printCopied(t)
		case !e.isFolder() || !e.isLocal():
			transfers = append(transfers, t)
		}
	}
	return transfers, slices.DeleteFunc(targets, func(e entry) bool {
		_, isExtra := unmatched[e.nameIn(m.target)]
		return !isExtra
	}), nil
}

func isOutdated(target, source entry) bool {
	return !source.isFolder() && (target.size != source.size || source.modified.After(target.modified))
}

func (m *mirroring) removeAll(ctx context.Context, extra []entry) error {
	if !m.target.isLocal() {
		return m.target.deleteAll(ctx, listingOf(func(visit func(entry) bool) error {
			visitAll(extra, visit)
			return nil
		}), m.printRemoved)
	}
	for _, e := range slices.Backward(extra) { // a folder after its contents
		switch err := inFolder(m.target, e.nameIn(m.target), (*os.Root).Remove); {
		case err == nil:
			m.printRemoved(e)
		case !errors.Is(err, syscall.ENOTEMPTY): // a bucket lists no folder for the keys in it
			return err
		}
	}
	return nil
}
