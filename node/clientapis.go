package node

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/fetch"
	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/migrate/source"
	"github.com/partstore/partstore/node/notify"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/oidc"
	"github.com/partstore/partstore/node/qingstor"
	"github.com/partstore/partstore/node/replicate"
	"github.com/partstore/partstore/node/s3"
	"github.com/partstore/partstore/node/sts"
)

// serveClients lets clients in; before, they are answered 503. Both dialects speak over
// the same objects.
func (n *Node) serveClients() {
	n.serving = time.Now()
	objects := object.New(object.Config{
		Registry: n.forClients(), Settings: documents{}, Sealing: n.ring, Engine: n.engine, Holders: &n.holders, Attempts: &n.attempts,
		Avoid: n.avoid.Add, GiveUp: n.giveUpDrive, Recheck: n.awaitPlacement, AvoidReads: n.avoidReads, Suspect: n.suspect, Split: n.split,
		Limits: object.Limits{Buckets: n.cfg.MaxBuckets, OpenUploads: n.cfg.MaxOpenUploads}, Hosts: n.cfg.hosts(), Now: n.cfg.Now, Logger: n.log,
		DefaultEncryption: n.cfg.DefaultEncryption,
	})
	n.migrator = n.newMigrator(objects)
	n.bucketLog.Attach(n.registry, objects)
	fetcher := fetch.New(fetch.Config{Hosts: n.cfg.FetchHosts, Public: n.cfg.FetchPublic, Lifetime: n.requests.ctx, QueueTimeout: n.cfg.QueueTimeout})
	replication := &replicate.Settings{Registry: n.registry, Targets: n.targets}
	clockUsable := func() error { return n.clock.usable(n.cfg.Now()) }
	n.qingstor.speak(qingstor.NewHandler(qingstor.Config{
		Notifications: n.notifications, Fetcher: fetcher, TrustedProxies: n.proxies,
		Registry: n.forClients(), Objects: objects, Memory: n.memory, Keys: n.iam,
		Replication:   replication,
		CustomDomains: n.cfg.CustomDomains, OwnNames: n.ownNames,
		BaseDomains: n.cfg.BaseDomains, Zone: n.cfg.QingStorZone, Region: n.cfg.S3Region, Now: n.cfg.Now,
		ClockUsable: clockUsable, Logger: n.log, Observer: n.observe,
	}))
	sessions, stsAPI := n.newSTS()
	s3Config := s3.Config{
		Notifications:  n.notifications,
		TrustedProxies: n.proxies, Registry: n.forClients(), Objects: objects, Memory: n.memory, Keys: n.iam, Sessions: sessions,
		Replication: replication, ReplicationProgress: n.replicationProgress(),
		BaseDomains: n.cfg.BaseDomains, CORSOrigins: n.cfg.CORSOrigins, RefuseSignatureV2: n.cfg.S3SignatureV2 == "off", Now: n.cfg.Now,
		ACLHeaders: n.cfg.S3ACLHeaders, MaxPutSize: int64(n.cfg.S3MaxPutSize),
		Fetcher:     fetcher,
		Region:      n.cfg.S3Region,
		ClockUsable: clockUsable, Logger: n.log, Observer: n.observe,
	}
	s3API := s3.NewHandler(s3Config)
	n.website.speak(s3.NewWebsiteHandler(s3Config, n.cfg.websiteHosts()))
	n.s3.speak(source.RefuseLoops(n.formation.cluster().String(), sts.Route(stsAPI, s3API)))
	n.objects, n.manager.Objects, n.manager.Migrator = objects, objects, n.migrator
	n.console.speak(n.newConsole(sessions, s3API))
	n.servesClients.Store(true)
}

// newSTS returns the service that issues and checks temporary credentials, and its API.
func (n *Node) newSTS() (*sts.Service, http.Handler) {
	service := &sts.Service{Principals: n.iam, Registry: n.registry, Ring: n.ring, Cluster: n.formation.cluster()}
	service.ConsoleRing = n.consoleRing
	service.WebIdentity = oidc.NewVerifier(n.registry, n.iam.Now, n.log)
	return service, s3.WithCORS(n.cfg.CORSOrigins, sts.NewHandler(sts.Config{
		Service: service, TrustedProxies: n.proxies, Memory: n.memory, Now: n.cfg.Now, Observer: n.observe, Logger: n.log,
	}))
}

// minioPaths serves MinIO's health URLs, also while the node is starting.
func (n *Node) minioPaths() *s3.MinIOPaths {
	return &s3.MinIOPaths{
		Domains: front.NewDomains(slices.Concat(n.cfg.BaseDomains, n.cfg.CustomDomains, []string{"localhost"})),
		Ready:   n.Ready,
		LacksBucket: func(ctx context.Context, name string) bool {
			if !n.servesClients.Load() {
				return false
			}
			_, err := n.registry.BucketRights(ctx, name)
			return errors.Is(err, metadata.ErrBucketNotFound)
		},
		StartingUntil: time.Now().Add(n.cfg.MinIOLiveDelay),
	}
}

// openNotifications needs the registry and the targets.
func (n *Node) openNotifications() {
	n.notifications = notify.New(notify.Config{
		Registry: n.registry, Targets: n.targets, Zone: cmp.Or(n.cfg.QingStorZone, qingstor.DefaultZone), Recheck: 10 * n.cfg.FeedInterval,
		Region: n.cfg.S3Region,
	})
}

func (n *Node) replicationProgress() *replicate.Progress {
	return &replicate.Progress{Registry: n.registry}
}

// documents reads the settings of buckets, each as the dialect has it that wrote it.
type documents struct{}

func readerOf(document []byte) object.Settings {
	if s3.Wrote(document) {
		return s3.Settings{}
	}
	return qingstor.Settings{}
}

func (documents) Policy(d []byte) (object.Policy, error)             { return readerOf(d).Policy(d) }
func (documents) ACL(d []byte) (object.ACL, error)                   { return readerOf(d).ACL(d) }
func (documents) CORS(d []byte) (object.CORS, error)                 { return readerOf(d).CORS(d) }
func (documents) Lifecycle(d []byte) ([]object.LifecycleRule, error) { return readerOf(d).Lifecycle(d) }
