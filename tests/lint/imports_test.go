package lint

import (
	"fmt"
	"go/ast"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// layers orders the packages from the bottom up. A package may import from its own layer and from
// lower ones; its tests may import anything. A package belongs to the longest prefix that matches it,
// so most new packages need no entry. A prefix that ends with $ matches one package only.
var layers = []struct{ name, prefixes string }{
	{"libraries", `internal/ internal/load/qsclient node/s3/signature node/shares node/traffic node/sealing node/front
		cmd/partprobe cmd/partctl/internal/durability cmd/partctl/internal/simulation`},
	{"state machine", "metadata/internal/catalog metadata/internal/codec metadata/internal/disk"},
	{"storage", "metadata chunkstore node/erasure node/holders node/peer node/cluster node/internal/cluster/links"},
	{"objects", `node/object node/policy node/repair node/control node/datadir
		node/internal/capability node/internal/storage/schedule node/internal/keys/kms$`},
	{"services", "node/ internal/backup/nodebackup"},
	{"client APIs", "node/s3 node/qingstor"},
	{"management", "node/console node/provision node/internal/ops/manage node/internal/ops/publish node/internal/transfer/bucketsettings"},
	{"node components", `node/internal/servers node/internal/minio/takeover node/internal/cluster/upgrade node/internal/cluster/groups
		node/internal/ops/configured node/internal/ops/status node/internal/ops/operator`},
	{"node", "node$"},
	{"programs", "cmd/ internal/embedded internal/load internal/minio/miniocompat"},
	{"test support", `tests/ internal/test/ partstoretest chunkstore/chunkstoretest metadata/metadatatest
		internal/minio/miniovolume/volumetest internal/transit/transittest`},
}

// independent lists pairs of groups in one layer that must not import each other.
var independent = [][2]string{
	{"metadata", "chunkstore node/"},
	{"node/s3", "node/qingstor"},
}

// longestPrefix returns the length of the longest prefix that matches a package, or 0.
func longestPrefix(prefixes, pkg string) (length int) {
	for prefix := range strings.FieldsSeq(prefixes) {
		if strings.HasPrefix(pkg+"$", prefix) {
			length = max(length, len(prefix))
		}
	}
	return length
}

func layerOf(pkg string) (layer int) {
	for i, l := range layers {
		if longestPrefix(l.prefixes, pkg) > longestPrefix(layers[layer].prefixes, pkg) {
			layer = i
		}
	}
	return layer
}

// checkImport returns an error if pkg must not import dep.
func checkImport(pkg, dep string) error {
	if own, other := layerOf(pkg), layerOf(dep); other > own {
		return fmt.Errorf("%s (%s) imports %s from a higher layer (%s)", pkg, layers[own].name, dep, layers[other].name)
	}
	if strings.HasPrefix(pkg+"/", "metadata/") && strings.HasPrefix(dep+"/", "node/") {
		return fmt.Errorf("%s imports %s, but metadata must import nothing from node, in any layer", pkg, dep)
	}
	for _, pair := range independent {
		for i := range pair {
			if layerOf(pkg) == layerOf(dep) && layerOf(pkg) == layerOf(pair[0]) && longestPrefix(pair[i], pkg) > 0 && longestPrefix(pair[1-i], dep) > 0 {
				return fmt.Errorf("%s imports %s, but they must stay independent", pkg, dep)
			}
		}
	}
	return nil
}

// owner says which packages, together with their internal packages, may import a third-party module.
// What a module promises, and how it fails, then concerns only them.
var owner = map[string][]string{
	"github.com/hashicorp/raft":               {"metadata"},
	"github.com/hashicorp/raft-boltdb/v2":     {"metadata"},
	"github.com/hashicorp/go-msgpack/v2":      {"metadata"},
	"go.etcd.io/bbolt":                        {"metadata"},
	"github.com/cockroachdb/pebble/v2":        {"metadata", "metadata/metadatatest"},
	"github.com/hashicorp/go-hclog":           {"metadata"},
	"github.com/hashicorp/memberlist":         {"node/cluster"},
	"github.com/klauspost/reedsolomon":        {"node/erasure"},
	"github.com/spf13/cobra":                  {"cmd/partd", "cmd/partctl", "cmd/partload", "internal/cliflag", "internal/test/testcli"},
	"github.com/spf13/pflag":                  {"cmd/partd", "cmd/partctl", "cmd/partload", "internal/cliflag", "internal/test/testcli"},
	"github.com/jedib0t/go-pretty/v6":         {"cmd/partd", "cmd/partctl", "cmd/partload"},
	"github.com/HdrHistogram/hdrhistogram-go": {"internal/load/report"},
	"github.com/aws/smithy-go":                {"internal/load/store", "internal/minio/mc", "node/s3"},
	"go.yaml.in/yaml/v3": {
		"cmd/partd", "internal/backup/nodebackup", "internal/load/mix", "internal/load/faults", "node/provision/manifest", "tests/alerts",
		"tests/monitoring",
	},
	"golang.org/x/time":                      {"node/remote"},
	"golang.org/x/text":                      {"node/qingstor", "internal/textfile", "node/console"},
	"github.com/pires/go-proxyproto":         {"node/front"},
	"golang.org/x/crypto/x509roots/fallback": {"internal/authorities"},
	"github.com/nats-io/nats.go":             {"node/target"},
	"github.com/twmb/franz-go":               {"node/target"},
	"github.com/coreos/go-oidc/v3":           {"node/oidc"},
	"github.com/go-jose/go-jose/v4":          {"node/oidc"},
	"golang.org/x/image":                     {"node/qingstor/picture"},
	"github.com/hajimehoshi/bitmapfont/v3":   {"node/qingstor/picture"},
	"github.com/cespare/xxhash/v2":           {"internal/checksum"},
	"github.com/zeebo/xxh3":                  {"internal/checksum"},
	"github.com/secure-io/sio-go": {
		"internal/minio/miniocrypt", "internal/minio/miniovolume", "internal/minio/miniovolume/volumetest",
	},
	"github.com/minio/crc64nvme":        {"internal/checksum"},
	"github.com/minio/highwayhash":      {"internal/minio/miniovolume", "internal/minio/miniovolume/volumetest"},
	"github.com/minio/sio":              {"internal/minio/miniovolume", "internal/minio/miniovolume/volumetest"},
	"github.com/klauspost/cpuid/v2":     {"internal/digest"},
	"github.com/hanwen/go-fuse/v2":      {"tests/slowdisk"},
	"github.com/anishathalye/porcupine": {"internal/test/history"},
	"github.com/aws/aws-sdk-go-v2": {
		"internal/load/store", "internal/minio/mc", "node/s3", "partstoretest", "tests/cluster", "tests/console", "tests/released",
	},
}

func TestImportsRunDownwards(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		for _, imp := range importsOf(s.file) {
			if dep, ours := strings.CutPrefix(imp, module); ours && !s.test {
				if err := checkImport(s.dir, dep); err != nil {
					t.Errorf("%s: %v", s.path, err)
				}
			}
		}
	}
}

func TestWrongImportsAreRecognized(t *testing.T) {
	testtier.Gate(t)
	for pkg, dep := range map[string]string{
		"chunkstore":        "metadata",
		"metadata":          "node/peer",
		catalogDir + "/txn": "metadata/internal/journal",
		"internal/new":      "chunkstore",
		"node/object":       "node/dialect",
		"node/qingstor":     "node/s3",
		"node/internal/new": "node",
		"cmd/partd":         "internal/test/testwait",

		"internal/load/qsclient": "node/qingstor",
		catalogDir + "/verify":   "node/sealing",
		"metadata/metadatatest":  "node",
	} {
		if checkImport(pkg, dep) == nil {
			t.Errorf("%s may import %s", pkg, dep)
		}
	}
}

func TestThirdPartyModulesHaveOneOwner(t *testing.T) {
	testtier.Gate(t)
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

// The state machine runs without Raft. The layers keep out journal, link and snapshot.
func TestCatalogDoesNotImportRaft(t *testing.T) {
	testtier.Gate(t)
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
