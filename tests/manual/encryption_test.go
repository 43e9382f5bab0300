package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestEncryption(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for _, program := range []string{"aws", "jq", "openssl"} {
		need(t, program)
	}
	nodes := cluster(t, 3, 0)
	m := nodes[0]
	m.follow("guides/encryption.md#encrypt-objects")
	m.follow("guides/encryption.md#back-up-the-key-encryption-key")
	m.follow("guides/encryption.md#encrypt-a-bucket-by-default")
	m.follow("guides/encryption.md#use-your-own-key-sse-c")
	m.wantStatus(400, "GET /private/own.txt", signedAsRoot)

	const rotate = "guides/encryption.md#rotate-the-key-encryption-key"
	second := signedAs(m.newKeyIn(m.run("partctl key create usr-root")))
	m.set("OLD_KEY", strings.TrimSpace(m.run("cat sealing_keys")))
	m.set("NEW_KEY", strings.TrimSpace(m.follow(rotate, 1)))
	// At every stage, each node can read what the last restarted node encrypts.
	onEveryNode := func(step int) {
		for _, restarted := range nodes {
			restarted.follow(rotate, step)
			restarted.run("systemctl restart partstore && partctl wait --for clean")
			restarted.wantStatus(200, "PUT /private/new", second)
			for _, n := range nodes {
				n.wantStatus(200, "GET /private/new", second)
			}
		}
	}
	if out := m.run("partctl node invite"); strings.Contains(out, "sealing_keys_file") {
		t.Errorf("the invitation warns although the key is already on the data drives:\n%s", out)
	}
	onEveryNode(2)
	m.follow(rotate, 3)
	onEveryNode(4)
	m.follow(rotate, 5)
	m.follow(rotate, 6)
	for _, n := range nodes {
		n.follow(rotate, 7)
	}
	m.follow(rotate, 8)
	m.follow(rotate, 9)
	m.run("partctl node invite | grep sealing_keys_file")
}
