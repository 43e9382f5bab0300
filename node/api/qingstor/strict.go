package qingstor

import (
	"encoding/json"
	"reflect"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/object"
)

// Limits of a setting. They bound the memory for members that may contain any JSON.
const (
	maxSettingDepth  = 16
	maxSettingValues = 10_000
)

// readSetting is readBody, but refuses unknown and repeated members. encoding/json drops
// them silently, and a rule without its filter applies to the whole bucket.
func readSetting[T any](text []byte) (v T, err error) {
	if longestList(text) <= maxKeptRules && json.Valid(text) { // otherwise readBody says what is wrong
		if err := checkMembers(text, reflect.TypeFor[T]()); err != nil {
			return v, err
		}
	}
	return readBody[T](text)
}

// checkMembers compares valid JSON with the type that it will be read into. Values of the wrong
// type are left to encoding/json.
func checkMembers(text []byte, t reflect.Type) error {
	values := 0
	return strictjson.Walk(text, t, func(v strictjson.Value) (descend bool, err error) {
		switch values++; {
		case v.Repeated:
			return false, object.Refuse(errInvalidRequest, "The member %.64q appears more than once", v.Name)
		case v.Depth > maxSettingDepth || values > maxSettingValues:
			return false, object.Refuse(errInvalidRequest, "A setting can have at most %d values, nested at most %d deep", maxSettingValues, maxSettingDepth)
		case v.Type == nil && v.Token != nil: // SDKs send null for what is not set
			return false, object.Refuse(errInvalidRequest, "Unsupported member %.64q", v.Name)
		}
		return true, nil
	})
}
