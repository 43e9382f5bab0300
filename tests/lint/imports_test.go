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

// layers orders the folders from the bottom up. A package may import from its own layer and from lower ones; its tests
// may import anything. A package belongs to the longest folder that contains it.
var layers = []struct{ name, folders string }{
	{"libraries", "internal"},
	{"the machine", "internal/host"},
	{"state machine", "metadata/internal/catalog metadata/internal/codec metadata/internal/disk"},
	{"chunks and the registry", "chunkstore metadata"},
	{"users, permissions and keys", "node/auth"},
	{"admin API", "node/admin"},
	{"other nodes", "node/peer"},
	{"data directory", "node/datadir"},
	{"objects", "node/object"},
	{"members and placement", "node/cluster"},
	{"backups", "node/backup"},
	{"drives", "node/storage"},
	{"other stores and brokers", "node/transfer"},
	{"client protocols", "node/api"},
	{"operations", "node/ops"},
	{"replacing MinIO", "node/minio"},
	{"wiring", "node"},
	{"embedded clusters", "node/embedded"},
	{"programs", "cmd"},
	{"test support", "tests internal/test partstoretest"},
}

// independent lists pairs of folders that must not import each other.
var independent = [][2]string{
	{"metadata", "chunkstore"},
	{"node/api/s3", "node/api/qingstor"},
}

// standalone folders import only libraries and their own packages, so that they share no code with a node.
const standalone = "cmd/partprobe cmd/partload/load/qsclient cmd/partctl/internal/durability cmd/partctl/internal/simulation"

// longestFolder returns the length of the longest folder that contains a package, or 0.
func longestFolder(folders, pkg string) (length int) {
	for folder := range strings.FieldsSeq(folders) {
		if strings.HasPrefix(pkg+"/", folder+"/") {
			length = max(length, len(folder))
		}
	}
	return length
}

func layerOf(pkg string) (layer int) {
	for i, l := range layers {
		if longestFolder(l.folders, pkg) > longestFolder(layers[layer].folders, pkg) {
			layer = i
		}
	}
	return layer
}

func supportsTests(pkg string) bool {
	return layerOf(pkg) == len(layers)-1 || strings.HasSuffix(pkg, "test")
}

// checkImport returns an error if pkg must not import dep.
func checkImport(pkg, dep string) error {
	switch own, other := layerOf(pkg), layerOf(dep); {
	case other > own && (!supportsTests(pkg) || other < len(layers)-1):
		return fmt.Errorf("%s (%s) imports %s from a higher layer (%s)", pkg, layers[own].name, dep, layers[other].name)
	case supportsTests(dep) && !supportsTests(pkg):
		return fmt.Errorf("%s imports %s, which is only for tests", pkg, dep)
	case longestFolder(standalone, pkg) > 0 && other > 0 && longestFolder(standalone, dep) == 0:
		return fmt.Errorf("%s imports %s, but must import only libraries", pkg, dep)
	}
	for _, pair := range independent {
		for i := range pair {
			if longestFolder(pair[i], pkg) > 0 && longestFolder(pair[1-i], dep) > 0 {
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
	"github.com/hashicorp/memberlist":         {"node/peer/gossip"},
	"github.com/klauspost/reedsolomon":        {"node/object/erasure"},
	"github.com/spf13/cobra":                  {"cmd/partd", "cmd/partctl", "cmd/partload", "internal/cliflag", "internal/test/testcli"},
	"github.com/spf13/pflag":                  {"cmd/partd", "cmd/partctl", "cmd/partload", "internal/cliflag", "internal/test/testcli"},
	"github.com/jedib0t/go-pretty/v6":         {"cmd/partd", "cmd/partctl", "cmd/partload"},
	"github.com/HdrHistogram/hdrhistogram-go": {"cmd/partload/load/report"},
	"github.com/aws/smithy-go":                {"cmd/partload/load/store", "cmd/partd/internal/mc", "node/api/s3"},
	"go.yaml.in/yaml/v3": {
		"cmd/partd", "node/backup/nodebackup", "cmd/partload/load/mix", "cmd/partload/load/faults", "node/ops/provision/manifest", "tests/alerts",
		"tests/kubernetes", "tests/monitoring", "internal/yamlkeys",
	},
	"golang.org/x/time":                      {"node/transfer/remote"},
	"golang.org/x/text":                      {"node/api/qingstor", "internal/textfile", "node/api/console"},
	"github.com/pires/go-proxyproto":         {"internal/front"},
	"golang.org/x/crypto/x509roots/fallback": {"internal/authorities"},
	"github.com/nats-io/nats.go":             {"node/transfer/target"},
	"github.com/twmb/franz-go":               {"node/transfer/target"},
	"github.com/coreos/go-oidc/v3":           {"node/auth/oidc"},
	"github.com/go-jose/go-jose/v4":          {"node/auth/oidc"},
	"golang.org/x/image":                     {"node/api/qingstor/picture"},
	"github.com/hajimehoshi/bitmapfont/v3":   {"node/api/qingstor/picture"},
	"github.com/cespare/xxhash/v2":           {"internal/checksum"},
	"github.com/zeebo/xxh3":                  {"internal/checksum"},
	"github.com/secure-io/sio-go": {
		"internal/minio/miniocrypt", "internal/minio/miniovolume", "internal/minio/miniovolume/volumetest",
	},
	"github.com/moby/sys/mountinfo":     {"internal/vfs"},
	"github.com/tinylib/msgp":           {"internal/minio/miniovolume"},
	"github.com/minio/crc64nvme":        {"internal/checksum"},
	"github.com/minio/highwayhash":      {"internal/minio/miniovolume", "internal/minio/miniovolume/volumetest"},
	"github.com/minio/sio":              {"internal/minio/miniovolume", "internal/minio/miniovolume/volumetest"},
	"github.com/klauspost/cpuid/v2":     {"internal/digest"},
	"github.com/hanwen/go-fuse/v2":      {"tests/slowdisk"},
	"github.com/anishathalye/porcupine": {"internal/test/history"},
	"github.com/aws/aws-sdk-go-v2": {
		"cmd/partload/load/store", "cmd/partd/internal/mc", "node/api/s3", "partstoretest", "tests/cluster", "tests/console", "tests/released",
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

// A new folder in node would otherwise count as wiring, and could import anything.
func TestEveryFolderOfNodeIsALayer(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if s.dir != "node" && layerOf(s.dir) == layerOf("node") {
			t.Errorf("%s is in no folder of the table of layers", s.path)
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
		"node/object":       "node/api",
		"node/api/qingstor": "node/api/s3",
		"node/storage/new":  "node/transfer/feed",
		"node/ops/status":   "metadata/metadatatest",
		"cmd/partd":         "internal/test/testwait",

		"cmd/partload/load/qsclient": "node/api/qingstor",
		catalogDir + "/verify":       "node/auth/iam",
		"metadata/metadatatest":      "node",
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
				if (imp == mod || strings.HasPrefix(imp, mod+"/")) && !slices.Contains(owners, dir) && !slices.Contains(owners, s.dir) {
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
