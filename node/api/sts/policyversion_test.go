package sts

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestSessionPolicyWithAPrincipalNeedsVersion8(t *testing.T) {
	r := request{policy: []byte(strings.Replace(readPolicy, `"Effect"`, `"Principal":"*","Effect"`, 1))}
	for _, v := range []metadata.Version{metadata.Version7, metadata.Version8} {
		if _, err := fixtureAt(t, v).service.newSession(metadata.User{}, r, time.Hour); (err == nil) != (v == metadata.Version8) {
			t.Errorf("version %d: %v", v, err)
		}
	}
}
