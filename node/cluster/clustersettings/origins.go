package clustersettings

import (
	"fmt"
	"regexp"
	"strconv"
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

// nearHTTP matches http and https with letters missing, repeated or swapped, or with one wrong letter. Other schemes are valid,
// because applications have their own, such as tauri and chrome-extension.
var nearHTTP = regexp.MustCompile(`^(h[htps]{2,6}|t[ht]{1,2}ps?|(.ttp|h.tp|ht.p|htt.)s?|.https?|https?.)$`)

// CheckNewCORSOrigins refuses the typing mistakes that CheckCORSOrigins accepts, because a node must start with them.
func CheckNewCORSOrigins(origins []string) error {
	for _, origin := range origins {
		parts := originPattern.FindStringSubmatch(origin)
		if parts == nil {
			continue
		}
		if scheme, _, _ := strings.Cut(origin, ":"); scheme != "http" && scheme != "https" && nearHTTP.MatchString(scheme) {
			return fmt.Errorf("cors_origins: invalid origin %q: write https:// or http://", origin)
		}
		if port, err := strconv.Atoi(parts[3]); err == nil && (port < 1 || port > 65535) {
			return fmt.Errorf("cors_origins: invalid origin %q: use a port from 1 to 65535", origin)
		}
	}
	return nil
}
