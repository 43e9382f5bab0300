package clustersettings

import (
	"fmt"
	"regexp"
	"strings"
)

// maxCORSOrigins limits cors_origins.
const maxCORSOrigins = 100

// originPattern matches an origin as browsers send it, with wildcards in host and port.
var originPattern = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://([a-z0-9_.*-]+|\[[0-9a-f:]+\])(:([0-9]{1,5}|\*))?$`)

// CheckCORSOrigins validates cors_origins. It refuses entries that no browser would
// ever match.
func CheckCORSOrigins(origins []string) error {
	if len(origins) > maxCORSOrigins {
		return fmt.Errorf("%d origins are listed; the limit is %d", len(origins), maxCORSOrigins)
	}
	for _, origin := range origins {
		scheme, _, _ := strings.Cut(origin, ":")
		switch {
		case origin == "*":
		case !originPattern.MatchString(origin):
			return fmt.Errorf(`invalid origin %q: use "*", or scheme://host[:port] in lower case `+
				`without a path, such as https://app.example.com`, origin)
		case scheme == "http" && strings.HasSuffix(origin, ":80"), scheme == "https" && strings.HasSuffix(origin, ":443"):
			return fmt.Errorf("invalid origin %q: remove the default port, because browsers do not send it", origin)
		}
	}
	return nil
}
