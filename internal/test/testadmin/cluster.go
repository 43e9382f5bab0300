// Package testadmin serves the admin API with the answers of a fake cluster, for tests of the server and of its clients.
package testadmin

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// Cluster is what a fake answers. A fake embeds this interface, and defines the methods that its tests reach.
type Cluster interface {
	Ready(context.Context) error
	Status(context.Context) (admin.Status, error)
	Nodes(context.Context) ([]admin.Node, error)
	Events(ctx context.Context, limit int) ([]admin.Event, error)
	Watch(context.Context, traffic.Watch) (traffic.Seen, []admin.Silent, error)

	FoundCluster(ctx context.Context, dryRun bool) (admin.Founding, error)
	Invite(context.Context, time.Duration) (admin.Invitation, error)
	Members(context.Context) (admin.MemberList, error)
	ChangeMembers(context.Context, metadata.MembersChange) error
	JudgeStop(context.Context, []layout.NodeID) (admin.StopVerdict, error)
	Upgrade(context.Context) (admin.Upgrade, error)
	HoldUpgrade(context.Context, bool) error
	RegistryCapacity(context.Context) (admin.RegistryCapacity, error)
	RegistryBackup(context.Context, io.Writer) error

	DecideStore(context.Context, admin.StoreDecision) (admin.StorePlan, error)
	RunScrub(context.Context, layout.DriveID) error
	Scheme(context.Context) (admin.Scheme, error)
	ChangeScheme(context.Context, admin.SchemeChange) (admin.SchemePlan, error)
	PauseScheme(context.Context, bool) error
	Repair(context.Context) (admin.RepairPolicy, error)
	ChangeRepair(ctx context.Context, verb metadata.RepairVerb, limit uint64) error
	Garbage(context.Context) (admin.GarbageStatus, error)
	SweepGarbage(context.Context) (admin.GarbageSwept, error)

	Buckets(context.Context) ([]admin.Bucket, error)
	Domains(context.Context) ([]admin.Domain, error)
	UnbindDomain(ctx context.Context, name string) error
	InspectObject(ctx context.Context, bucket, key string) (admin.ObjectReport, error)
	Uploads(context.Context, admin.UploadQuery) (admin.UploadList, error)
	Upload(context.Context, metadata.UploadRef) (admin.UploadDetail, error)
	AbortUpload(context.Context, metadata.UploadRef) error

	Users(context.Context) ([]admin.User, error)
	CreateUser(ctx context.Context, id, name string) (admin.User, error)
	DeleteUser(ctx context.Context, id string) error
	Keys(context.Context) ([]admin.Key, error)
	CreateKey(ctx context.Context, user string) (admin.NewKey, error)
	SetKey(ctx context.Context, id string, disabled bool) error
	DeleteKey(ctx context.Context, id string) error
	ResealKeys(context.Context) (int, error)
	ResealDataKeys(ctx context.Context, after []byte) (admin.ResealedData, error)
}

// Handler returns the admin API of a fake. The endpoints of cfg replace those of the fake.
func Handler(c Cluster, cfg server.Config) http.Handler {
	cfg.Endpoints = slices.Concat(statusEndpoints(c), clusterEndpoints(c), bucketEndpoints(c), accessEndpoints(c), cfg.Endpoints)
	cfg.Metrics, cfg.Ready = cmp.Or(cfg.Metrics, http.NotFoundHandler()), c.Ready
	cfg.UpgradeWaits = func(ctx context.Context) string {
		u, _ := c.Upgrade(ctx) // it is empty after an error
		return u.Waits
	}
	return server.New(cfg)
}
