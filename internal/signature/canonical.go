package signature

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// signable is what a signature of version 4 covers.
type signable struct {
	r       *http.Request
	path    string // as sent
	query   query
	signed  []string // names of headers, sorted
	hash    string   // of the body, or a word in its place
	content string   // x-amz-content-sha256; differs from hash if it is not signed

	allowToken bool // Verifier.AllowSessionToken

	rawQuery string            // as sent; set only if a client may have signed it so
	assumed  map[string]string // values of signed headers before a proxy changed them
	buffer   []byte            // reused for each canonical request
}

// spelling is one way in which a client may have written the target that it signed.
type spelling struct {
	path     string
	plus     string // what a plus in the query stands for
	rawQuery bool   // the query is signed as sent
}

// target is the path and the query of a request as sent, or as they will be.
func target(r *http.Request) (path, rawQuery string) {
	if strings.HasPrefix(r.RequestURI, "/") {
		path, rawQuery, _ = strings.Cut(r.RequestURI, "?")
		return path, rawQuery
	}
	if path = r.URL.EscapedPath(); path == "" {
		path = "/"
	}
	return path, r.URL.RawQuery
}

// canonical appends the canonical request.
func (s *signable) canonical(text []byte, as spelling) []byte {
	text = append(append(text, s.r.Method...), '\n')
	text = append(append(text, as.path...), '\n')
	if as.rawQuery {
		text = append(text, s.rawQuery...)
	} else {
		text = s.query.canonical(text, as.plus)
	}
	text = append(text, '\n')
	for _, name := range s.signed {
		text = append(append(text, name...), ':')
		values := headerValues(s.r, name)
		if value, ok := s.assumed[name]; ok {
			values = []string{value}
		}
		for i, value := range values {
			if i > 0 {
				text = append(text, ',')
			}
			text = appendSqueezed(text, value)
		}
		text = append(text, '\n')
	}
	text = append(text, '\n')
	for i, name := range s.signed {
		if i > 0 {
			text = append(text, ';')
		}
		text = append(text, name...)
	}
	return append(append(text, '\n'), s.hash...)
}

// headerValues is what a request has under a lower-case name; net/http keeps some
// headers elsewhere.
func headerValues(r *http.Request, name string) []string {
	if name == tokenName {
		return r.Header[TokenHeader]
	}
	values := r.Header[http.CanonicalHeaderKey(name)]
	switch {
	case name == "host" && r.Host == "" && r.URL != nil:
		return []string{r.URL.Host}
	case name == "host":
		return []string{r.Host}
	case name == "content-length" && values == nil && r.ContentLength > 0:
		return []string{strconv.FormatInt(r.ContentLength, 10)}
	case name == "transfer-encoding" && values == nil:
		return r.TransferEncoding
	}
	return values
}

// appendSqueezed appends a value without the blanks around it, and with one blank
// for each run inside.
func appendSqueezed(text []byte, value string) []byte {
	value = strings.Trim(value, " \t")
	if !strings.Contains(value, "  ") { // much faster for a long session token
		return append(text, value...)
	}
	for i := range len(value) {
		if value[i] != ' ' || value[i-1] != ' ' {
			text = append(text, value[i])
		}
	}
	return text
}

// parameter returns a query parameter that stands for a header, in the spelling of either version.
func (s *signable) parameter(name string) string {
	if value := s.query.get(name); value != "" {
		return value
	}
	return s.query.get(strings.ToLower(name))
}

// TokenHeader is the header, query parameter or form field that carries a session token.
const TokenHeader = "X-Amz-Security-Token"

// tokenName is TokenHeader as it is signed. Having both saves converting them on each request.
const tokenName = "x-amz-security-token"

// checkToken refuses a session token, unless the caller checks it.
func (s *signable) checkToken() error {
	if !s.allowToken && (s.r.Header.Get(TokenHeader) != "" || s.parameter(TokenHeader) != "") {
		return refuse(InvalidToken, "The provided token is malformed or otherwise invalid.")
	}
	return nil
}

// unsigned names a header that must be signed and is not. The holder of a presigned URL supplies the body, and may
// therefore describe it in unsigned headers.
func (s *signable) unsigned(presigned bool) string {
	if !s.signs("host") {
		return "host"
	}
	for name := range s.r.Header {
		if name == TokenHeader && s.signs(tokenName) {
			continue
		}
		ofBody := name == contentHeader || name == "Content-Md5"
		if (ofBody && !presigned || !ofBody && strings.HasPrefix(name, "X-Amz-")) && !s.signs(strings.ToLower(name)) {
			return strings.ToLower(name)
		}
	}
	return ""
}

// signs reports whether the header with this lower-case name is signed.
func (s *signable) signs(name string) bool {
	_, ok := slices.BinarySearch(s.signed, name)
	return ok
}
