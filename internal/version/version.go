// Package version reports the build version, in the same form for all binaries.
package version

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// release is the release that this code will become. Raise it after each release. scripts/lib reads this line.
const release = "v0.8.0"

// stamp is set by the linker for packages and images; see build_static in scripts/lib.
var stamp string

// String returns the version that the program was packaged as. Other builds report the release
// that they lead to, with their commit: v1.2.3+20260102150405.0123456789ab.
func String() string {
	if stamp != "" {
		return stamp
	}
	var recorded string
	if info, ok := debug.ReadBuildInfo(); ok {
		recorded = info.Main.Version
	}
	return fromModule(recorded)
}

// pseudoVersion matches the end of the version that Go gives to a commit without a tag.
var pseudoVersion = regexp.MustCompile(`\d{14}-[0-9a-f]{12}(\+dirty)?$`)

// fromModule converts the module version that Go recorded to the form of source_version in scripts/lib.
func fromModule(recorded string) string {
	if build := pseudoVersion.FindString(recorded); build != "" {
		return release + "+" + strings.NewReplacer("-", ".", "+", ".").Replace(build)
	}
	if strings.HasPrefix(recorded, "v") {
		return recorded
	}
	return release + "+devel"
}

// Line is what the command "version" of a program prints.
func Line(program string) string {
	return fmt.Sprintf("%s %s %s %s/%s", program, String(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
