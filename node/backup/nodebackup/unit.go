package nodebackup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// unitOverrides adapt the package's systemd unit, for example to additional drives. The service does
// not start without the files and directories that they name.
const unitOverrides = "/etc/systemd/system/partstore.service.d/*.conf"

func isOverride(f admin.BackupFile) bool {
	matches, _ := filepath.Match(unitOverrides, f.Path) // the pattern is valid
	return matches
}

// unitPaths returns the plain absolute paths in the overrides' lines with one of the keys. An optional
// path keeps its leading "-". It skips the credentials that the node has omitted.
func unitPaths(node *admin.BackupNode, keys ...string) (paths []string) {
	for _, f := range node.Files {
		if !isOverride(f) {
			continue
		}
		for line := range strings.Lines(string(f.Data)) {
			key, value, _ := strings.Cut(line, "=")
			if key = strings.TrimSpace(key); !slices.Contains(keys, key) {
				continue
			}
			if key == "LoadCredential" {
				var name string // of the file in which systemd passes the credential to the node
				name, value, _ = strings.Cut(strings.TrimSpace(value), ":")
				if slices.ContainsFunc(node.Omitted, func(path string) bool { return path == value || filepath.Base(path) == name }) {
					continue
				}
			}
			for word := range strings.FieldsSeq(value) {
				if key == "Environment" { // other variables may name anything, and the node itself reports the files of its settings
					_, word, _ = strings.Cut(strings.Trim(word, `"'`), "SSL_CERT_FILE=")
				}
				if filepath.IsAbs(strings.TrimPrefix(word, "-")) && !strings.ContainsAny(word, `%*?"'\`) {
					paths = append(paths, word)
				}
			}
		}
	}
	return paths
}

// addUnitFiles adds the files that systemd reads for the service, and that the node itself may not
// be allowed to read. It can do so only on the node's machine.
func addUnitFiles(node *admin.BackupNode, local bool) {
	for _, word := range unitPaths(node, "Environment", "EnvironmentFile", "LoadCredential") {
		path, optional := strings.CutPrefix(word, "-")
		if slices.ContainsFunc(node.Files, func(f admin.BackupFile) bool { return f.Path == filepath.Clean(path) }) {
			continue
		}
		f, err := admin.BackupFile{}, fmt.Errorf("%s can be read only if partctl runs on the node", path)
		if local {
			f, err = readSettingsFile(path, maxSettingsBytes, node.UID)
		}
		if err == nil {
			node.Files = append(node.Files, f)
		} else if !optional || local && !os.IsNotExist(err) {
			node.Unreadable = append(node.Unreadable, err.Error())
		}
	}
}

// prepareUnit creates the marker files and directories that the restored overrides need, such as that of backup_dir.
// It returns notes for the operator.
func (r *Restore) prepareUnit() (notes []string) {
	node := r.manifest.Node
	if !r.InPlace() || node.SettingsFile != systemd.SettingsFile {
		return nil
	}
	for _, word := range unitPaths(&node, "ReadWritePaths") {
		dir, optional := strings.CutPrefix(word, "-")
		if _, err := os.Stat(dir); !os.IsNotExist(err) {
			continue
		}
		if datadir.IsTracePath(dir, r.DataDir) {
			if err := r.makeOwnFile(dir); err != nil {
				notes = append(notes, fmt.Sprintf("cannot create the marker file that guards against an unmounted drive: %v", err))
			}
			continue
		}
		if optional {
			continue
		}
		if at := datadir.Unmounted(dir); at != "" {
			notes = append(notes, fmt.Sprintf("the service needs %s; mount %s", dir, at))
		} else if err := r.makeOwnDir(dir); err != nil {
			notes = append(notes, fmt.Sprintf("the service needs %s: %v", dir, err))
		} else {
			notes = append(notes, fmt.Sprintf("created %s, which the service needs; if it was on another drive, mount that", dir))
		}
	}
	present, _ := filepath.Glob(unitOverrides) // the pattern is valid
	for _, path := range present {
		if !slices.ContainsFunc(node.Files, func(f admin.BackupFile) bool { return f.Path == path }) {
			notes = append(notes, fmt.Sprintf("%s is not in the backup, and still applies to the service", path))
		}
	}
	return notes
}

func (r *Restore) makeOwnDir(dir string) error {
	if err := makeDir(dir); err != nil {
		return err
	}
	return r.owner.Take(dir)
}

func (r *Restore) makeOwnFile(path string) error {
	if err := writeBytes(path, nil); err != nil {
		return err
	}
	return os.Lchown(path, r.owner.UID, r.owner.GID)
}
