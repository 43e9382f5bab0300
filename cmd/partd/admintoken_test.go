package main

import (
	"os"
	"testing"
)

func TestTheAdminTokenFileIsFollowed(t *testing.T) {
	const changed = "the-second-token-of-the-test"
	path := writeFile(t, "the-first-token-of-the-test\n")
	c, err := readSettings(newServe(nil).Flags(), append(required(), "PARTSTORE_ADMIN_TOKEN_FILE="+path))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	if file := c.node.AdminTokenFile; file == nil || file.Token() != changed {
		t.Error("the node would keep the first token")
	}
}
