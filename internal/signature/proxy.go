package signature

import (
	"maps"
	"slices"
)

// beforeProxy returns the values that signed headers may have had before a proxy changed
// them. Only headers that do not affect the operation are guessed: nginx answers Expect
// itself, and CDNs replace Accept-Encoding.
func (s *signable) beforeProxy() (guesses []map[string]string) {
	dropped := map[string]string{}
	if s.signs("expect") && s.r.Header["Expect"] == nil {
		dropped["expect"] = "100-continue"
	}
	if s.signs("content-length") && s.r.Header["Content-Length"] == nil && s.r.ContentLength == 0 {
		dropped["content-length"] = "0"
	}
	if len(dropped) > 0 {
		guesses = append(guesses, dropped)
	}
	for _, encoding := range []string{"identity", "gzip"} {
		if s.signs("accept-encoding") && !slices.Equal(s.r.Header["Accept-Encoding"], []string{encoding}) {
			guess := maps.Clone(dropped)
			guess["accept-encoding"] = encoding
			guesses = append(guesses, guess)
		}
	}
	return guesses
}

// maxShownName bounds the name of a header in a message.
const maxShownName = 128

// proxyHint names a signed header that a proxy seems to have changed. It returns a
// sentence to append to the message of a mismatch, or "".
func (s *signable) proxyHint() string {
	for _, name := range s.signed {
		if len(name) <= maxShownName && len(headerValues(s.r, name)) == 0 {
			return " The signed header " + name + " did not arrive: a proxy may have removed it."
		}
	}
	if s.signs("accept-encoding") && s.r.Header.Get("Accept-Encoding") != "identity" {
		return " The header accept-encoding is signed: a proxy may have replaced it."
	}
	return ""
}
