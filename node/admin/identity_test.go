package admin

import (
	"encoding/json"
	"testing"
)

func TestDocumentsKeepTheirText(t *testing.T) {
	for _, scope := range []Document{"", "null", `{"a":"<R&D>"}`, `{"a":"\\u0026\\&"}`} {
		var got KeyRequest
		encoded, err := json.Marshal(KeyRequest{Scope: scope})
		if err == nil {
			err = json.Unmarshal(encoded, &got)
		}
		if err != nil || got.Scope != scope {
			t.Errorf("%s became %s, %v", scope, got.Scope, err)
		}
	}
}
