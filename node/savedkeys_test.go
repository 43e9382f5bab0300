package node

import (
	"testing"

	"github.com/partstore/partstore/node/datadir"
)

func TestOnlyAKeyGeneratedBesideAPrimaryKeyIsSpare(t *testing.T) {
	secrets := datadir.NewSecrets()
	c := Config{DataDir: t.TempDir(), PrimarySealingKey: datadir.NewSecrets().SealingKeys}
	isSpare := func(c Config) bool {
		var id datadir.Identity
		c.keyOrigins(secrets).record(&id)
		return len(id.SpareKeys) > 0
	}
	if !isSpare(c) {
		t.Error("a key that was just generated is not spare")
	}
	if isSpare(Config{DataDir: c.DataDir}) ||
		isSpare(Config{DataDir: c.DataDir, PrimarySealingKey: c.PrimarySealingKey, Invitation: &secrets}) {
		t.Error("a key that encrypts, or that a cluster has sent, is spare")
	}
	if err := datadir.SaveSecrets(c.DataDir, secrets); err != nil || isSpare(c) {
		t.Errorf("a key of an earlier start is spare: %v", err)
	}
}
