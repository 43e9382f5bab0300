package cliflag

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

var (
	// remoteStart matches the first element of host:path, a URL, //host/share or \\host\share.
	remoteStart = regexp.MustCompile(`^([^/]*:|//[^/]|\\\\)[^/]*`)
	// timeOfDay matches a name whose first colon belongs to a time, such as backup-2027-01-03T04:00.
	timeOfDay = regexp.MustCompile(`^[^:]*[-_T ]\d\d:\d\d(\D|$)`)
)

// ErrNotLocal does not repeat the path, because a URL can contain a password.
var ErrNotLocal = errors.New("the path looks like a host or a URL, but must be on a local drive or a mounted share. " +
	"If you mean a local name, put ./ before it. " +
	"To send backups off site with restic, see docs/guides/back-up-and-restore.md#send-backups-off-site")

// CheckLocal refuses a URL, and a name such as host:path unless it exists here.
func CheckLocal(path string) error {
	start := remoteStart.FindString(path)
	if start == "" || filepath.VolumeName(path) != "" || timeOfDay.MatchString(start) {
		return nil
	}
	if strings.HasPrefix(path, start+"//") && strings.HasSuffix(start, ":") {
		return ErrNotLocal
	}
	if strings.HasSuffix(start, ":") { // another tool may have left a directory such as "s3:"
		start = path
	}
	if _, err := os.Stat(start); err != nil {
		return ErrNotLocal
	}
	return nil
}

// The words by which help names a local path: as the value of a flag, and as an argument in the usage line.
var (
	pathValues    = []string{"path", "file", "directory", "directories", "binary"}
	pathArguments = []string{
		"DIR", "DIRECTORY", "NEW_DIR", "FILE", "FILE.json", "A.json", "B.json", "ARCHIVE|DIRECTORY", "CHECKOUT",
		"DRIVE|SEGMENT", "MOUNTPOINT",
	}
)

// checkPathArguments makes cmd refuse a URL or host:path for each argument that its usage line names as a local path.
func checkPathArguments(cmd *cobra.Command) {
	positional, _, _ := strings.Cut(cmd.Use, " -")
	names := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(positional))
	if cmd.DisableFlagParsing || !slices.ContainsFunc(names, func(name string) bool { return slices.Contains(pathArguments, name) }) {
		return
	}
	checkOthers := cmd.Args
	if checkOthers == nil {
		checkOthers = cobra.ArbitraryArgs
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		for i, arg := range args[:min(len(args), len(names)-1)] {
			if name := names[i+1]; slices.Contains(pathArguments, name) && CheckLocal(arg) != nil {
				return cmd.FlagErrorFunc()(cmd, fmt.Errorf("%s: %w", name, ErrNotLocal))
			}
		}
		return checkOthers(cmd, args)
	}
}
