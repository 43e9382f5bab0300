package nodebackup

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestVaultCredentialsOfTheUnitAreOmitted(t *testing.T) {
	node := admin.BackupNode{
		Omitted: []string{"/run/credentials/partstore.service/token"},
		Files: []admin.BackupFile{{
			Path: "/etc/systemd/system/partstore.service.d/credentials.conf",
			Data: []byte("[Service]\nLoadCredential=token:/root/vault\nLoadCredential=tls:/root/tls.key\n"),
		}},
	}
	if got := unitPaths(&node, "LoadCredential"); !slices.Equal(got, []string{"/root/tls.key"}) {
		t.Errorf("the backup would read %q", got)
	}
}
