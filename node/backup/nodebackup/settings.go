package nodebackup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

const maxSettingsBytes = 32 << 20

// ReadSettings adds the node's settings file and the other files to b. It takes those that it is not
// permitted to read from copies.
func ReadSettings(b *admin.BackupNode, others []string, copies []admin.BackupFile) {
	paths := append([]string{b.SettingsFile}, others...)
	if b.SettingsFile == systemd.SettingsFile {
		overrides, _ := filepath.Glob(unitOverrides) // the pattern is valid
		paths = append(paths, overrides...)
	}
	slices.Sort(paths)
	left := int64(maxSettingsBytes)
	for _, path := range slices.Compact(paths) {
		if path == "" {
			continue
		}
		f, err := readSettingsFile(path, left, b.UID)
		if i := slices.IndexFunc(copies, func(c admin.BackupFile) bool { return c.Path == filepath.Clean(path) }); i >= 0 && errors.Is(err, fs.ErrPermission) {
			f, err = copies[i], nil
		}
		if err != nil {
			b.Unreadable = append(b.Unreadable, err.Error())
			continue
		}
		b.Files, left = append(b.Files, f), left-int64(len(f.Data))
	}
}

func readSettingsFile(path string, limit int64, nodeUID int) (admin.BackupFile, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return admin.BackupFile{}, err
	case !info.Mode().IsRegular():
		return admin.BackupFile{}, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > limit:
		return admin.BackupFile{}, fmt.Errorf("%s exceeds the limit of %d MiB for all such files", path, maxSettingsBytes>>20)
	}
	data, err := os.ReadFile(path)
	uid, _ := vfs.Owner(info)
	return admin.BackupFile{Path: filepath.Clean(path), Mode: info.Mode().Perm(), Owned: uid == nodeUID, Data: data}, err
}

// RestoredSettings says what became of the settings in a backup.
type RestoredSettings struct {
	Installed []string `json:"installed,omitempty"` // files that are in their places, as in the backup
	Replaced  []string `json:"replaced,omitempty"`  // where the earlier versions of some of those are now
	// Saved are copies of the other files, which the operator must put in place.
	Saved []string `json:"saved,omitempty"`
	// Environment is a file with the settings that came from flags and variables.
	Environment string `json:"environment,omitempty"`
}

// restoreSettings installs or saves the settings in the backup. A new cluster gets a folder for each old node.
func (r *Restore) restoreSettings() (RestoredSettings, error) {
	if r.newNode == nil {
		return r.restoreSettingsOf(r.manifest.Node, "")
	}
	all, err := r.restoreSettingsOf(r.manifest.Node, r.manifest.NodeName)
	if err != nil {
		return all, err
	}
	for _, other := range r.manifest.Others {
		s, err := r.restoreSettingsOf(other.Node, other.Name)
		if err != nil {
			return all, err
		}
		if all.Saved = append(all.Saved, s.Saved...); s.Environment != "" {
			all.Saved = append(all.Saved, s.Environment)
		}
	}
	return all, nil
}

// restoreSettingsOf installs the files of a node that is restored to where it was. A file that
// exists is replaced only if it overrides the unit or is in the directory of the settings file.
// Others, such as a certificate, may belong to another program and be newer.
func (r *Restore) restoreSettingsOf(node admin.BackupNode, folder string) (s RestoredSettings, _ error) {
	for _, f := range node.Files {
		f.Data = withoutRemovedValues(f.Data)
		if r.InPlace() && r.install(f, &s) == nil {
			s.Installed = append(s.Installed, f.Path)
			continue
		}
		saved, err := r.save(folder, f.Path, f.Data)
		if err != nil {
			return s, err
		}
		s.Saved = append(s.Saved, saved)
	}
	if len(node.Environment) == 0 {
		return s, nil
	}
	var text bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(node.Environment)) {
		fmt.Fprintf(&text, "%s=%s\n", name, terminal.Word(node.Environment[name]))
	}
	var err error
	s.Environment, err = r.save(folder, "environment", withoutRemovedValues(text.Bytes()))
	return s, err
}

// automaticAccess matches the value "auto" of admin_local_access in a settings file, a variable or a flag.
var automaticAccess = regexp.MustCompile(`(?i)(admin[-_]local[-_]access["']?[\s:=]+["']?)auto\b`)

// withoutRemovedValues replaces the values in an earlier release's settings with which a node no longer starts.
func withoutRemovedValues(settings []byte) []byte {
	return automaticAccess.ReplaceAll(settings, []byte("${1}restricted"))
}

// savedPath is below datadir.RestoredSettingsDir even if folder or name contains "..".
func (r *Restore) savedPath(folder, name string) string {
	return filepath.Join(r.DataDir, datadir.RestoredSettingsDir, filepath.Join("/", folder, name))
}

func (r *Restore) save(folder, name string, data []byte) (string, error) {
	path := r.savedPath(folder, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	return path, writeBytes(path, data)
}

func (r *Restore) install(f admin.BackupFile, s *RestoredSettings) error {
	old, err := os.ReadFile(f.Path)
	switch settings := r.manifest.Node.SettingsFile; {
	case err == nil && bytes.Equal(old, f.Data):
		return nil
	case vfs.Within(f.Path, "/run"): // systemd or a container engine provides it
		return fs.ErrInvalid
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !isOverride(f) && (settings == "" || !vfs.Within(f.Path, filepath.Dir(settings))):
		return fs.ErrExist
	default:
		aside := f.Path + "." + r.aside
		if err := writeBytes(aside, old); err != nil {
			return err
		}
		s.Replaced = append(s.Replaced, aside)
	}
	if err := makeParents(f.Path); err != nil {
		return err
	}
	if err := writeBytes(f.Path, f.Data); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return nil
	}
	uid := 0 // the node then reads it through its group, if at all
	if f.Owned {
		uid = r.owner.UID
	}
	return errors.Join(os.Chown(f.Path, uid, r.owner.GID), os.Chmod(f.Path, f.Mode&0o644))
}

// makeDir durably creates a private directory, unless it exists.
func makeDir(dir string) error {
	if err := makeParents(dir); err != nil {
		return err
	}
	return vfs.MkdirAll(vfs.OS{}, dir)
}

// makeParents creates the directories above path so that the node can enter them, whatever the umask is.
func makeParents(path string) error {
	dir := filepath.Dir(path)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeParents(dir); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	return syncDir(filepath.Dir(dir))
}
