package qingstor

import (
	"github.com/partstore/partstore/node/object"
)

// Settings that are kept and shown, and have no effect. What they would do is
// done by nobody here; docs/reference/qingstor.md says so. So of what they say no more
// is judged than that it is there.

// maxKeptRules bounds any list in a setting.
const maxKeptRules = 1000

type mirror struct {
	Site string `json:"source_site"`
}

func checkMirror(_ *call, text []byte) (any, error) {
	m, err := readSetting[mirror](text)
	if err == nil && m.Site == "" {
		err = object.Refuse(errInvalidRequest, "A source_site is required")
	}
	return m, err
}

type logging struct {
	Bucket *string `json:"target_bucket"`
	Prefix *string `json:"target_prefix"`
}

func checkLogging(_ *call, text []byte) (any, error) {
	l, err := readSetting[logging](text)
	if err == nil && (l.Bucket == nil || l.Prefix == nil) {
		err = object.Refuse(errInvalidRequest, "A target_bucket and a target_prefix are required")
	}
	return l, err
}
