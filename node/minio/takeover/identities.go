package takeover

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/minio/minioiam"
)

// identities is the archive that miniovolume exports: the content of each JSON file, by name.
type identities map[string][]byte

func (t *Takeover) readIdentities() (archive []byte, files identities, err error) {
	if archive, err = t.volume.ExportIdentities(); err != nil {
		return nil, nil, err
	}
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return nil, nil, err
	}
	files = identities{}
	for _, f := range r.File {
		content, err := f.Open()
		if err != nil {
			return nil, nil, err
		}
		if files[f.Name], err = io.ReadAll(content); errors.Join(err, content.Close()) != nil {
			return nil, nil, fmt.Errorf("read %s: %w", f.Name, err)
		}
	}
	return archive, files, nil
}

func (files identities) digest() string {
	sum := sha256.New()
	for _, name := range sortedKeys(files) {
		fmt.Fprintf(sum, "%q %q\n", name, files[name])
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// catchUpIdentities merges MinIO's users, groups, policies and keys with those here.
func (t *Takeover) catchUpIdentities(ctx context.Context) error {
	topology, err := t.registry.Topology(ctx)
	if err != nil {
		return err
	}
	archive, files, err := t.readIdentities()
	if err != nil {
		return err
	}
	last := t.snapshot()
	sameRegistry := last.AccessCluster == topology.Cluster
	if sameRegistry && !last.MergeBegun && last.Identities == files.digest() {
		return nil
	}
	plan, err := t.planIdentities(ctx, archive, files, sameRegistry)
	if err != nil {
		return err
	}
	lost, known := last.newLosses(plan.Losses)
	lost = append(lost, plan.Conflicts...)
	t.logLostAccess(lost)
	err = t.update(func(s *state) {
		if !sameRegistry {
			s.doubtSettingRecords()
		}
		s.AccessCluster, s.IdentityRecord, s.MergeBegun = topology.Cluster, &plan.Pending, true
		s.KnownLosses = known
		s.addLostAccess(lost)
	})
	if err != nil {
		return err
	}
	if err := plan.Apply(ctx); err != nil {
		return err
	}
	return t.recordImport(files, plan)
}

func (t *Takeover) planIdentities(ctx context.Context, archive []byte, files identities, sameRegistry bool) (minioiam.Plan, error) {
	s := t.snapshot()
	c, err := minioiam.NewCatchUp(ctx, t.cfg.Manager.IAM, archive, t.cfg.Keys.RootUser, *cmp.Or(s.IdentityRecord, &minioiam.Record{}))
	if err != nil {
		return minioiam.Plan{}, err
	}
	rows, err := t.migrations()
	if err != nil {
		return minioiam.Plan{}, err
	}
	untouched := isUntouched(systemPath(t.cfg.Dir, "config", "iam"), s.firstStart(rows))
	switch {
	case sameRegistry:
		return c.Plan(!untouched), nil
	case s.IdentityRecord != nil:
		c.AssumeRestored()
	case s.Identities != "": // release 0.5 wrote the state
		for _, item := range s.Imported {
			kind, name, _ := strings.Cut(item, "/")
			c.AssumeImported(kind, name, untouched || s.Identities == files.digest() && !s.mayHaveSkipped(kind, name))
		}
		c.Recognize05()
	case len(rows) > 0: // the state file was lost
		c.AssumeAllImported(s.firstStart(rows), untouched)
		c.AssumeRestored()
		c.Recognize05()
	}
	if !slices.ContainsFunc(sortedKeys(rows), func(name string) bool { return !rows[name].Indexed.IsZero() }) {
		c.StartOverIfEmpty() // the backup is from before the import
	}
	return c.Plan(!untouched), nil
}

// mayHaveSkipped reports whether a resync of release 0.5 may have seen a change to an item. It took none over.
func (s state) mayHaveSkipped(kind, name string) bool {
	prefix := minioiam.NotImported(kind, name)
	return len(s.Warnings) >= maxNamed || slices.ContainsFunc(s.Warnings, func(text string) bool { return strings.HasPrefix(text, prefix) })
}

// recordImport ends a merge. Its warnings name the skipped items, also after their loss is acknowledged.
func (t *Takeover) recordImport(files identities, plan minioiam.Plan) error {
	var imported, skipped []string
	for _, item := range plan.Items {
		notes := strings.Join(item.Notes, "; ")
		if item.Result == admin.ImportSkipped {
			skipped = append(skipped, minioiam.NotImported(item.Kind, item.Name)+notes)
			continue
		}
		imported = append(imported, item.Kind+"/"+item.Name)
		if notes != "" {
			t.log.Info("an imported identity differs from MinIO's", "kind", item.Kind, "name", item.Name, "notes", notes)
		}
	}
	slices.Sort(imported)
	t.log.Info("imported MinIO's users, groups, policies and access keys", "items", len(imported), "skipped", len(skipped), "conflicts", len(plan.Conflicts))
	return t.update(func(s *state) {
		s.Identities, s.Imported = files.digest(), imported
		s.IdentityRecord, s.MergeBegun = &plan.Done, false
		warnings := append(slices.DeleteFunc(slices.Clone(s.Warnings), minioiam.IsNotImported), skipped...)
		s.Warnings = warnings[:min(len(warnings), maxNamed)]
	})
}
