package lint

import (
	"go/ast"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// mayImport lists, for each package, the packages of this module that it may
// import. docs/design/architecture.md explains the rules behind the table. Every
// package has a row. Tests may import more: the arrows are about what a package
// is made of.
var mayImport = map[string][]string{
	"internal/layout":                       {},
	"internal/authorities":                  {},
	"internal/cache":                        {},
	"internal/checksum":                     {},
	"internal/identity":                     {},
	"internal/jsondoc":                      {},
	"internal/digest":                       {},
	"internal/version":                      {},
	"internal/systemd":                      {},
	"internal/vfs":                          {},
	"internal/lint":                         {},
	"internal/terminal":                     {},
	"internal/units":                        {},
	"internal/cliflag":                      {"internal/units"},
	"internal/textfile":                     {},
	"internal/miniocompat":                  {"internal/authorities", "internal/textfile", "internal/tick", "internal/units", "internal/vfs", "node/datadir", "node/object"},
	"internal/manual":                       {},
	"internal/testhold":                     {},
	"internal/testprometheus":               {},
	"internal/durability":                   {"internal/layout"},
	"internal/simulation":                   {"internal/layout"},
	"chunkstore":                            {"internal/layout", "internal/vfs"},
	"chunkstore/chunkstoretest":             {"internal/layout", "internal/vfs", "chunkstore"},
	"metadata":                              {"internal/fanout", "internal/layout", "internal/tick", "metadata/internal/catalog", "metadata/internal/catalog/access", "metadata/internal/catalog/feeds", "metadata/internal/catalog/maintenance", "metadata/internal/catalog/objects", "metadata/internal/catalog/topology", "metadata/internal/catalog/transfer", "metadata/internal/catalog/txn", "metadata/internal/catalog/verify", "metadata/internal/codec", "metadata/internal/disk", "metadata/internal/journal", "metadata/internal/link", "metadata/internal/snapshot"},
	"metadata/metadatatest":                 {"internal/layout", "metadata", "metadata/internal/catalog", "metadata/internal/catalog/txn", "metadata/internal/snapshot"},
	"metadata/internal/catalog":             {"internal/layout", "metadata/internal/catalog/access", "metadata/internal/catalog/feeds", "metadata/internal/catalog/maintenance", "metadata/internal/catalog/objects", "metadata/internal/catalog/topology", "metadata/internal/catalog/transfer", "metadata/internal/catalog/txn", "metadata/internal/catalog/verify", "metadata/internal/codec"},
	"metadata/internal/catalog/txn":         {"internal/cache", "internal/layout", "metadata/internal/codec", "metadata/internal/disk"},
	"metadata/internal/catalog/topology":    {"internal/layout", "metadata/internal/catalog/txn", "metadata/internal/codec"},
	"metadata/internal/catalog/access":      {"internal/layout", "metadata/internal/catalog/topology", "metadata/internal/catalog/txn", "metadata/internal/codec"},
	"metadata/internal/catalog/objects":     {"internal/tick", "internal/checksum", "internal/layout", "metadata/internal/catalog/access", "metadata/internal/catalog/topology", "metadata/internal/catalog/txn", "metadata/internal/codec"},
	"metadata/internal/catalog/feeds":       {"internal/layout", "metadata/internal/catalog/access", "metadata/internal/catalog/objects", "metadata/internal/catalog/topology", "metadata/internal/catalog/txn", "metadata/internal/codec"},
	"metadata/internal/catalog/transfer":    {"internal/layout", "metadata/internal/catalog/access", "metadata/internal/catalog/feeds", "metadata/internal/catalog/objects", "metadata/internal/catalog/topology", "metadata/internal/catalog/txn", "metadata/internal/codec"},
	"metadata/internal/catalog/maintenance": {"internal/layout", "metadata/internal/catalog/access", "metadata/internal/catalog/objects", "metadata/internal/catalog/topology", "metadata/internal/catalog/txn", "metadata/internal/codec"},
	"metadata/internal/catalog/verify":      {"internal/layout", "metadata/internal/catalog/access", "metadata/internal/catalog/feeds", "metadata/internal/catalog/maintenance", "metadata/internal/catalog/objects", "metadata/internal/catalog/topology", "metadata/internal/catalog/transfer", "metadata/internal/catalog/txn", "metadata/internal/codec", "metadata/internal/disk"},
	"metadata/internal/codec":               {"internal/layout"},
	"metadata/internal/disk":                {"internal/vfs", "metadata/internal/codec"},
	"metadata/internal/journal":             {"internal/tick", "internal/layout", "metadata/internal/codec", "metadata/internal/disk"},
	"metadata/internal/link":                {"internal/tick", "internal/layout", "metadata/internal/codec"},
	"metadata/internal/snapshot":            {"internal/tick", "metadata/internal/codec", "metadata/internal/disk"},
	"node/shares":                           {},
	"node/erasure":                          {"node/internal/links", "internal/digest", "internal/layout", "node/shares"},
	"node/cluster":                          {"internal/fanout", "internal/layout"},
	"node/peer":                             {"node/internal/links", "internal/layout", "chunkstore"},
	"node/front":                            {"internal/textfile", "node/shares"},
	"node/dialect":                          {"metadata", "node/front", "node/object", "node/policy", "node/traffic"},
	"node/traffic":                          {"internal/units"},
	"node/accesslog":                        {"internal/tick", "internal/terminal", "node/dialect"},
	"node/bucketlog":                        {"internal/tick", "internal/fanout", "metadata", "node/object", "node/traffic"},
	"node/fetch":                            {"internal/authorities", "metadata", "node/dialect", "node/object", "node/shares"},
	"node/holders":                          {"node/erasure", "node/internal/links", "internal/layout", "chunkstore"},
	"node/iam":                              {"internal/cache", "internal/identity", "metadata", "node/object", "node/policy", "node/sealing"},
	"node/internal/minioiam":                {"internal/jsondoc", "metadata", "node/admin", "node/iam", "node/policy"},
	"node/oidc":                             {"internal/authorities", "internal/identity", "internal/textfile", "metadata", "node/iam", "node/policy", "node/sts"},
	"node/sts":                              {"internal/cache", "internal/identity", "internal/layout", "metadata", "node/dialect", "node/front", "node/iam", "node/object", "node/policy", "node/s3/signature", "node/sealing", "node/shares"},
	"node/provision":                        {"internal/identity", "internal/jsondoc", "metadata", "node/admin", "node/iam", "node/internal/publish", "node/notify", "node/object", "node/oidc", "node/provision/manifest", "node/replicate", "node/s3", "node/sealing", "node/target"},
	"node/provision/manifest":               {"internal/jsondoc", "internal/textfile", "internal/units"},
	"node/target":                           {"internal/authorities", "metadata", "node/remote", "node/sealing"},
	"node/sealing":                          {"internal/layout"},
	"node/policy":                           {"internal/jsondoc", "metadata", "node/front"},
	"node/object":                           {"node/internal/schedule", "internal/tick", "chunkstore", "internal/cache", "internal/checksum", "internal/digest", "internal/identity", "internal/layout", "metadata", "node/erasure", "node/front", "node/holders", "node/policy", "node/sealing", "node/shares"},
	"node/object/objecttest":                {"internal/checksum", "internal/layout", "chunkstore", "metadata", "node/erasure", "node/holders", "node/object", "node/sealing"},
	"node/qingstor":                         {"internal/jsondoc", "internal/layout", "metadata", "node/bucketlog", "node/dialect", "node/erasure", "node/fetch", "node/front", "node/notify", "node/object", "node/policy", "node/qingstor/picture", "node/replicate", "node/shares"},
	"node/qingstor/picture":                 {},
	"node/s3":                               {"internal/checksum", "internal/digest", "internal/jsondoc", "internal/layout", "metadata", "node/bucketlog", "node/dialect", "node/erasure", "node/fetch", "node/front", "node/internal/website", "node/notify", "node/object", "node/policy", "node/replica", "node/replicate", "node/s3/chunked", "node/s3/signature", "node/shares"},
	"node/s3/chunked":                       {"internal/digest", "node/s3/signature"},
	"node/s3/signature":                     {"internal/cache"},
	"node/datadir":                          {"internal/fanout", "internal/layout", "internal/terminal", "internal/vfs", "chunkstore", "metadata", "node/peer"},
	"node/backups":                          {"internal/tick", "internal/layout", "internal/vfs", "metadata"},
	"node/admin":                            {"internal/jsondoc", "internal/layout", "internal/textfile", "internal/tick", "metadata", "node/admin/console", "node/policy", "node/traffic"},
	"node/admin/console":                    {},
	"node/console/internal/zipstream":       {},
	"node/console":                          {"internal/identity", "internal/tick", "metadata", "node/admin", "node/console/internal/zipstream", "node/dialect", "node/front", "node/iam", "node/object", "node/oidc", "node/policy", "node/s3", "node/s3/signature", "node/sealing", "node/shares", "node/sts"},
	"node/notify":                           {"metadata", "node/dialect", "node/object", "node/policy", "node/shares", "node/target"},
	"node/doctor":                           {"internal/fanout", "internal/vfs", "node/admin"},
	"node/support":                          {},
	"node/control":                          {"internal/fanout", "internal/layout", "internal/tick", "metadata"},
	"node/repair":                           {"node/internal/schedule", "internal/fanout", "internal/layout", "internal/tick", "chunkstore", "metadata", "node/erasure", "node/holders", "node/shares"},
	"node/feed":                             {"internal/tick", "metadata", "node/target"},
	"node/migrate":                          {"internal/checksum", "internal/digest", "internal/layout", "internal/tick", "metadata", "node/migrate/source", "node/object", "node/remote"},
	"node/internal/bucketsettings":          {"metadata", "node/migrate/source", "node/policy", "node/s3"},
	"node/migrate/source":                   {"internal/tick", "internal/checksum", "internal/layout", "metadata", "node/internal/walk", "node/object", "node/remote"},
	"node/remote":                           {"internal/tick", "internal/authorities", "node/s3/signature"},
	"node/internal/links":                   {"internal/layout"},
	"node/internal/website":                 {},
	"node/internal/probe":                   {},
	"node/internal/publish":                 {"internal/jsondoc", "node/internal/website", "node/object", "node/policy", "node/s3"},
	"node/internal/redundancy":              {"internal/layout", "metadata", "node/repair"},
	"node/internal/manage":                  {"chunkstore", "internal/layout", "metadata", "node/admin", "node/feed", "node/holders", "node/iam", "node/internal/bucketsettings", "node/internal/minioiam", "node/internal/publish", "node/internal/verify", "node/migrate", "node/migrate/source", "node/notify", "node/object", "node/oidc", "node/remote", "node/repair", "node/replica", "node/replicate", "node/s3", "node/sealing", "node/shares", "node/sts", "node/target"},
	"node/internal/plan":                    {"internal/layout", "metadata", "node/admin", "node/repair"},
	"node/internal/lost":                    {"chunkstore", "internal/layout", "internal/tick", "metadata", "node/admin", "node/erasure", "node/holders", "node/repair"},
	"node/internal/walk":                    {"node/remote"},
	"node/internal/schedule":                {"internal/tick"},
	"node/internal/verify":                  {"metadata", "node/admin", "node/internal/walk", "node/object", "node/remote", "node/replica"},
	"node/replicate":                        {"internal/cache", "internal/checksum", "metadata", "node/feed", "node/object", "node/remote", "node/replica", "node/target"},
	"node/replica":                          {"internal/checksum", "internal/layout", "metadata", "node/feed", "node/object", "node/remote"},
	"node/rollback":                         {"internal/tick", "metadata", "node/sealing"},
	"node": {"internal/nodebackup", "node/internal/probe", "node/internal/lost", "node/internal/schedule",
		"internal/fanout", "internal/layout", "internal/terminal", "internal/tick", "internal/version", "internal/vfs", "chunkstore", "metadata", "node/internal/redundancy", "node/internal/manage", "node/internal/plan", "node/internal/verify",
		"node/accesslog", "node/admin", "node/backups", "node/bucketlog", "node/cluster", "node/console", "node/control", "node/datadir", "node/dialect", "node/doctor", "node/erasure", "node/feed", "node/fetch", "node/front", "node/remote", "node/holders", "node/iam", "node/migrate", "node/migrate/source", "node/notify", "node/object", "node/oidc", "node/peer", "node/provision", "node/provision/manifest", "node/qingstor", "node/repair", "node/replica", "node/replicate", "node/rollback", "node/s3", "node/sealing", "node/shares", "node/sts", "node/support", "node/target", "node/traffic",
	},
	"internal/nodebackup":  {"internal/systemd", "chunkstore", "internal/layout", "internal/terminal", "internal/tick", "internal/vfs", "metadata", "node/admin", "node/datadir", "node/erasure", "node/sealing"},
	"internal/embedded":    {"internal/layout", "node"},
	"internal/fanout":      {},
	"internal/frugal":      {},
	"internal/history":     {},
	"internal/hostile":     {},
	"internal/qsclient":    {"internal/terminal"},
	"internal/released":    {},
	"internal/repeats":     {},
	"internal/tick":        {},
	"internal/testbin":     {},
	"internal/testcli":     {},
	"internal/testcert":    {},
	"internal/testlink":    {},
	"internal/testpipe":    {},
	"internal/testrand":    {},
	"internal/testcluster": {"internal/embedded", "internal/layout", "internal/qsclient", "internal/testwait", "internal/vfs", "node", "node/admin"},
	"internal/testwait":    {"node/admin"},
	"cmd/partload":         {"internal/tick", "internal/cliflag", "internal/load/faults", "internal/load", "internal/load/agent", "internal/load/judge", "internal/load/ledger", "internal/load/mix", "internal/load/report", "internal/load/processes", "internal/terminal", "internal/version", "node/admin"},
	"cmd/partd":            {"internal/systemd", "internal/miniocompat", "internal/tick", "internal/cliflag", "internal/units", "internal/embedded", "internal/layout", "internal/repeats", "internal/terminal", "internal/textfile", "internal/version", "internal/vfs", "chunkstore", "node", "node/admin", "node/cluster", "node/datadir", "node/provision/manifest", "node/sealing", "node/support"},
	"cmd/partctl":          {"internal/systemd", "internal/nodebackup", "internal/miniocompat", "internal/tick", "internal/cliflag", "internal/units", "internal/durability", "internal/identity", "internal/jsondoc", "internal/simulation", "internal/layout", "internal/terminal", "internal/textfile", "internal/version", "metadata", "node/admin", "node/datadir", "node/provision/manifest", "node/support", "node/traffic"},
	"cmd/partprobe":        {},
	"tests/slowdisk":       {},
	"tests/bench":          {"internal/qsclient", "internal/load", "internal/load/content", "internal/load/faults", "internal/load/judge", "internal/load/report", "internal/load/processes", "internal/load/store"},
	"tests/mutants":        {},
	"tests/chaos":          {"internal/load/faults/drive"},
	"tests/compose":        {},

	"internal/load":         {"internal/tick", "internal/layout", "internal/load/content", "internal/load/judge", "internal/load/ledger", "internal/load/mix", "internal/load/report", "internal/load/store", "internal/qsclient", "internal/version", "internal/terminal"},
	"internal/load/agent":   {"internal/load", "internal/load/ledger", "internal/load/report"},
	"internal/load/chart":   {},
	"internal/load/content": {},
	"internal/load/judge":   {"internal/load/report"},
	"internal/load/ledger":  {"internal/load/content", "internal/qsclient"},
	"internal/load/mix":     {"internal/units"},
	"internal/load/report":  {"internal/textfile", "internal/load/chart"},
	"internal/load/store":   {"internal/layout", "internal/load/content", "internal/qsclient", "node/s3/signature"},

	"internal/load/faults":       {"internal/fanout", "internal/tick", "internal/units", "internal/load/faults/drive", "internal/load/lan", "internal/layout", "internal/load/processes", "node/admin"},
	"internal/load/faults/drive": {"internal/vfs"},
	"internal/load/lan":          {},
	"internal/load/processes":    {"node/admin"},
}

// owner says which package alone may import a third-party module. What a module
// promises, and how it fails, is then known in one place.
var owner = map[string][]string{
	"github.com/hashicorp/raft":               {"metadata"},
	"github.com/hashicorp/raft-boltdb/v2":     {"metadata"},
	"github.com/hashicorp/go-msgpack/v2":      {"metadata"},
	"go.etcd.io/bbolt":                        {"metadata"},
	"github.com/cockroachdb/pebble/v2":        {"metadata", "metadata/metadatatest"},
	"github.com/hashicorp/go-hclog":           {"metadata"},
	"github.com/hashicorp/memberlist":         {"node/cluster"},
	"github.com/klauspost/reedsolomon":        {"node/erasure"},
	"github.com/spf13/cobra":                  {"cmd/partd", "cmd/partctl", "cmd/partload", "internal/cliflag", "internal/testcli"},
	"github.com/spf13/pflag":                  {"cmd/partd", "cmd/partctl", "cmd/partload", "internal/cliflag", "internal/testcli"},
	"github.com/jedib0t/go-pretty/v6":         {"cmd/partd", "cmd/partctl", "cmd/partload"},
	"github.com/HdrHistogram/hdrhistogram-go": {"internal/load/report"},
	"github.com/aws/aws-sdk-go-v2":            {"internal/load/store", "tests/cluster", "tests/released"},
	"github.com/aws/smithy-go":                {"internal/load/store"},
	"go.yaml.in/yaml/v3":                      {"cmd/partd", "internal/load/mix", "internal/load/faults", "node/provision/manifest", "tests/alerts", "tests/monitoring"},
	"golang.org/x/time":                       {"node/remote"},
	"golang.org/x/text":                       {"node/qingstor", "internal/textfile", "node/console"},
	"github.com/pires/go-proxyproto":          {"node/front"},
	"golang.org/x/crypto/x509roots/fallback":  {"internal/authorities"},
	"github.com/nats-io/nats.go":              {"node/target"},
	"github.com/twmb/franz-go":                {"node/target"},
	"github.com/coreos/go-oidc/v3":            {"node/oidc"},
	"github.com/go-jose/go-jose/v4":           {"node/oidc"},
	"golang.org/x/image":                      {"node/qingstor/picture"},
	"github.com/hajimehoshi/bitmapfont/v3":    {"node/qingstor/picture"},
	"github.com/minio/crc64nvme":              {"internal/checksum"},
	"github.com/klauspost/cpuid/v2":           {"internal/digest"},
	"github.com/hanwen/go-fuse/v2":            {"tests/slowdisk"},
	"github.com/anishathalye/porcupine":       {"internal/history"},
}

func TestImportsRunDownwards(t *testing.T) {
	for _, s := range sources(t) {
		allowed, known := mayImport[s.dir]
		if !known && !s.test {
			t.Errorf("%s: package has no row in mayImport", s.path)
			continue
		}
		if s.test {
			continue
		}
		for _, imp := range importsOf(s.file) {
			dep, ours := strings.CutPrefix(imp, module)
			if ours && !slices.Contains(allowed, dep) {
				t.Errorf("%s imports %s; %s may import %v", s.path, dep, s.dir, allowed)
			}
		}
	}
}

func TestThirdPartyModulesHaveOneOwner(t *testing.T) {
	for _, s := range sources(t) {
		for _, imp := range importsOf(s.file) {
			for mod, owners := range owner {
				dir, _, _ := strings.Cut(s.dir, "/internal/") // what a package keeps to itself is part of it
				if (imp == mod || strings.HasPrefix(imp, mod+"/")) && !slices.Contains(owners, dir) {
					t.Errorf("%s imports %s, which belongs to %v", s.path, imp, owners)
				}
			}
		}
	}
}

// The state machine runs without Raft. Its row in mayImport keeps out journal, link and snapshot.
func TestCatalogDoesNotImportRaft(t *testing.T) {
	for _, s := range sources(t) {
		for _, imp := range importsOf(s.file) {
			if strings.HasPrefix(s.dir, catalogDir) && strings.HasPrefix(imp, "github.com/hashicorp/") {
				t.Errorf("%s imports %s", s.path, imp)
			}
		}
	}
}

func importsOf(f *ast.File) []string {
	var imports []string
	for _, spec := range f.Imports {
		path, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			panic(err) // the parser accepted it
		}
		imports = append(imports, path)
	}
	return imports
}
