package s3

import (
	"encoding/base64"
	"testing"
)

func TestAFormPolicyMeansWhatItSays(t *testing.T) {
	for conditions, valid := range map[string]bool{
		`[{"key":"a"}]`: true,
		`[{"key":"a"}],"conditions":[{"bucket":"b"}]`: false,
		"[{\"key\":\"\xff\"}]":                        false,
		`[["starts-with","$key","\ud800"]]`:           false,
	} {
		text := `{"expiration":"2030-01-01T00:00:00Z","conditions":` + conditions + `}`
		if _, err := readFormPolicy(base64.StdEncoding.EncodeToString([]byte(text))); (err == nil) != valid {
			t.Errorf("%s: %v", conditions, err)
		}
	}
}
