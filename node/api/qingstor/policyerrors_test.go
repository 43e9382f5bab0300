package qingstor

import (
	"strings"
	"testing"
)

func TestPolicyErrorsNameThePositionOrField(t *testing.T) {
	const good = `{"statement":[{"id":"a\":{","user":"*","action":"get_object","effect":"allow","resource":"bucket/*"}]}`
	c := &call{}
	c.bucket.Name = "bucket"
	if _, err := checkPolicy(c, []byte(good)); err != nil {
		t.Fatal(err)
	}
	for change, want := range map[[2]string]string{
		{`"user"`, "\n user"}:                            "line 2, column 2",
		{`"user"`, `"condition":{"ip_range":{}},"user"`}: `Statement 1: unknown field "ip_range"`,
		{`"user"`, `"effect":"deny","user"`}:             `"effect" appears twice`,
		{`"allow"`, `true`}:                              "statement.0.effect",
		{`get_object`, `get_objekt`}:                     `Statement 1: unknown action "get_objekt"`,
		{`bucket/*`, `other/*`}:                          `Statement 1: invalid resource "other/*"`,
	} {
		if _, err := checkPolicy(c, []byte(strings.Replace(good, change[0], change[1], 1))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", change, err, want)
		}
	}
}
