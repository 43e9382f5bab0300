package strictjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestExact(t *testing.T) {
	type request struct {
		Objects []struct {
			Key string `json:"key"`
		} `json:"objects"`
		Tags   map[string]string `json:"tags"`
		Policy json.RawMessage   `json:"policy"`
	}
	var many strings.Builder
	for i := range maxUnknownMembers + 1 {
		fmt.Fprintf(&many, `"%d":0,`, i)
	}
	for text, exact := range map[string]bool{
		`{"objects":[{"key":"a"},{"key":"b"}],"other":{"x":1,"x":2}}`: true,
		`{"tags":{"a":"1","A":"2"},"policy":{"x":1,"x":2}}`:           true,
		`{"objects":[{"key":"a","KEY":"b"}]}`:                         false,
		`{"objects":[],"object\u017f":[]}`:                            false,
		`{"tags":{"a":"1","a":"2"}}`:                                  false,
		`{"objects":[{"key":"\ud800"}]}`:                              false,
		"{\"policy\":\"\xff\"}":                                       false,
		"{" + many.String() + `"tags":{}}`:                            false,
	} {
		if err := Exact([]byte(text), new(request)); exact && err != nil || !exact && !errors.As(err, new(Ambiguity)) {
			t.Errorf("%.80s: %v", text, err)
		}
	}
}
