package takeover

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/minioiam"
)

// identities is the archive that miniovolume exports: the content of each JSON file, by name.
type identities map[string][]byte

// kindsOfFiles says which kind of admin.ImportedItem the members of a file belong to.
var kindsOfFiles = map[string]string{
	"policies.json": "policy", "groups.json": "group", "users.json": "user", "svcaccts.json": "key",
	"user_mappings.json": "user", "group_mappings.json": "group",
}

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

// without returns the archive without the items in omit, which are given as KIND/NAME.
func (files identities) without(omit []string) ([]byte, error) {
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for name, content := range files {
		if kind := kindsOfFiles[path.Base(name)]; kind != "" {
			var members map[string]json.RawMessage
			err := json.Unmarshal(content, &members)
			for _, item := range omit {
				if member, ok := strings.CutPrefix(item, kind+"/"); ok {
					delete(members, member)
				}
			}
			if err == nil {
				content, err = json.Marshal(members)
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
		f, err := w.Create(name)
		if err == nil {
			_, err = f.Write(content)
		}
		if err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return archive.Bytes(), err
}

func itemName(item admin.ImportedItem) string { return item.Kind + "/" + item.Name }

func (t *Takeover) runImport(ctx context.Context, archive []byte, dryRun bool) (admin.ImportedUsers, error) {
	return minioiam.Import(ctx, t.cfg.Manager.IAM, admin.UserImport{Archive: archive, RootUser: t.cfg.Keys.RootUser, DryRun: dryRun})
}

// importFirstIdentities imports everything, unless the registry shows that an earlier start has done so.
func (t *Takeover) importFirstIdentities(ctx context.Context) error {
	archive, files, err := t.readIdentities()
	if err != nil {
		return err
	}
	rows, err := t.migrations()
	if err != nil {
		return err
	}
	// Migrations start after the import. If there are any, the state file was lost, and only it must be rebuilt.
	result, err := t.runImport(ctx, archive, len(rows) > 0)
	if err != nil {
		return err
	}
	return t.recordImport(files, result)
}

// importNewIdentities imports those that MinIO has added. It changes no existing one, and leaves out those that were
// imported before and have been deleted here since.
func (t *Takeover) importNewIdentities(ctx context.Context) error {
	s := t.snapshot()
	archive, files, err := t.readIdentities()
	if err != nil || files.digest() == s.Identities {
		return err
	}
	plan, err := t.runImport(ctx, archive, true)
	if err != nil {
		return err
	}
	var deletedHere []string
	inVolume := map[string]bool{}
	for _, item := range plan.Items {
		inVolume[itemName(item)] = true
		if _, before := slices.BinarySearch(s.Imported, itemName(item)); before && item.Result == admin.ImportCreated {
			deletedHere = append(deletedHere, itemName(item))
		}
	}
	for _, name := range s.Imported {
		if !inVolume[name] {
			err = errors.Join(err, t.warn("MinIO has deleted %q after it was imported; if it still exists here, delete it yourself", name))
		}
	}
	if err == nil {
		archive, err = files.without(deletedHere)
	}
	if err != nil {
		return err
	}
	result, err := t.runImport(ctx, archive, false)
	if err != nil {
		return err
	}
	return t.recordImport(files, result)
}

func (t *Takeover) recordImport(files identities, result admin.ImportedUsers) error {
	imported := slices.Clone(t.snapshot().Imported)
	for _, item := range result.Items {
		notes := strings.Join(item.Notes, "; ")
		if item.Result == admin.ImportSkipped {
			if err := t.warn("MinIO's %s %q is not imported: %s", item.Kind, item.Name, notes); err != nil {
				return err
			}
			continue
		}
		if imported = append(imported, itemName(item)); notes != "" && item.Result == admin.ImportCreated {
			t.log.Info("an imported identity differs from MinIO's", "kind", item.Kind, "name", item.Name, "notes", notes)
		}
	}
	slices.Sort(imported)
	skipped := result.Count(admin.ImportSkipped)
	t.log.Info("imported MinIO's users, groups, policies and access keys", "created", result.Count(admin.ImportCreated), "skipped", skipped)
	return t.update(func(s *state) {
		s.Identities, s.Imported, s.KeepConfig = files.digest(), slices.Compact(imported), skipped > 0
	})
}
