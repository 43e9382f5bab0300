package takeover

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

func (r *run) backUp() {
	b := backup{path: filepath.Join(r.t.TempDir(), "own.backup"), notBefore: time.Now()}
	r.node.ctl("registry", "backup", b.path)
	r.backups = append(r.backups, b)
}

var (
	backupTime   = regexp.MustCompile(`\d{8}T\d{6}Z`)
	confirmation = regexp.MustCompile(`--confirm (\w+)`)
)

// automaticBackups returns the backups that the node has made since the last restore, oldest first.
func (r *run) automaticBackups() (all []backup) {
	paths, err := filepath.Glob(filepath.Join(r.drive.dir, ".partstore", "backups", "*.backup"))
	must(r.t, err)
	for _, path := range paths {
		info, err := os.Stat(path)
		must(r.t, err)
		began, err := time.Parse("20060102T150405Z", backupTime.FindString(path))
		must(r.t, err)
		if info.ModTime().After(r.lastRestore) {
			all = append(all, backup{path: path, notBefore: began})
		}
	}
	return all
}

// restoreOneOf restores the registry of the stopped node, if there is a backup.
func (r *run) restoreOneOf(backups []backup) {
	if len(backups) == 0 {
		return
	}
	b := pick(r.rand, backups)
	args := []string{"registry", "restore", b.path, "--data-dir", r.drive.dir}
	preview := r.node.spawn(args...)
	preview.Wait()
	output := preview.stdout.String() + preview.stderr.String()
	m := confirmation.FindStringSubmatch(output)
	if m == nil {
		r.t.Fatalf("the backup cannot be restored: %s", output)
	}
	r.node.ctl(append(args, "--confirm", m[1])...)
	r.ledger.restore(b)
	r.backups = nil // they belong to the previous cluster
	r.lastRestore = time.Now()
	r.freeRequested = false
	r.throttled = true // as the backup may be
}

func (r *run) restoreAny() { r.restoreOneOf(append(r.automaticBackups(), r.backups...)) }

func (r *run) restore()          { r.whileStopped(r.restoreAny) }
func (r *run) restoreOwnBackup() { r.whileStopped(func() { r.restoreOneOf(r.backups) }) }

// restoreNewestBackup checks that the node has backed up the registry after freeing the volume.
func (r *run) restoreNewestBackup() {
	r.whileStopped(func() {
		all := r.automaticBackups()
		if len(all) > 0 {
			newest := all[len(all)-1]
			newest.afterFree = true
			r.restoreOneOf([]backup{newest})
		} else if !r.ledger.restored {
			r.t.Error("the node has made no backup")
		}
	})
}

// reopenLostBuckets follows the advice for a bucket that was being indexed in the restored backup, and whose originals are
// freed. Until then it returns 503, and cannot be audited.
func (r *run) reopenLostBuckets() {
	isLost := func(finding string) bool { return strings.Contains(finding, "All its versions are lost") }
	if slices.ContainsFunc(r.node.status().Uncopied, isLost) {
		r.followAdvice()
	}
}
