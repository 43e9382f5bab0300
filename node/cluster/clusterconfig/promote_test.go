package clusterconfig

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

func TestAnInviteNamesDefaultsThatNewNodesLack(t *testing.T) {
	values := clustersettings.Defaults()
	values.CORSOrigins = []string{"*"}
	s := Service{Follower: &Follower{live: clustersettings.New(clustersettings.Own{Values: values})}}
	var shared admin.SharedSettings
	s.AddOwnDefaults(&shared)
	if len(shared.Skipped) != 1 || !strings.HasSuffix(shared.Skipped["cors_origins"], "partctl config set cors_origins '*'") {
		t.Errorf("skipped: %q", shared.Skipped)
	}
}
