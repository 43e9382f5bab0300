package units

import (
	"regexp"
	"strings"
)

var portAtEnd = regexp.MustCompile(`:(0*([1-9]\d*))?$`)

// NormalOrigin returns a web origin as browsers send it: in lower case, and without a final slash or the default port. It does
// not check that text is an origin.
func NormalOrigin(text string) string {
	origin := strings.ToLower(strings.TrimSpace(text))
	scheme, host, ok := strings.Cut(origin, "://")
	if !ok {
		return text
	}
	host = strings.TrimSuffix(portAtEnd.ReplaceAllString(strings.TrimSuffix(host, "/"), ":$2"), ":")
	return scheme + "://" + strings.TrimSuffix(host, map[string]string{"http": ":80", "https": ":443"}[scheme])
}
