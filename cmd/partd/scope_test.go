package main

import (
	"errors"
	"maps"
	"regexp"
	"testing"

	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

func TestEverySettingHasAScope(t *testing.T) {
	machineOnly := regexp.MustCompile(`^(trust_clock|vault_.*|admin_.*|trusted_proxies|fetch_hosts|provision|buckets|.*_(url|listen|dirs?))$`)
	shared := 0
	for _, s := range settings {
		if s.cluster {
			if shared++; machineOnly.MatchString(s.key) {
				t.Errorf("%s must stay with the machine", s.key)
			}
			continue
		}
		for _, name := range s.names() {
			if _, err := clustersettings.Lookup(name); !errors.Is(err, clustersettings.ErrMachine) {
				t.Errorf("%s has no scope; declare it in node/cluster/clustersettings/table.go", name)
			}
		}
	}
	if declared := len(clustersettings.All()); shared != declared {
		t.Errorf("partd has %d of the %d cluster settings", shared, declared)
	}
}

func checkOverrides(t *testing.T, c serveConfig, want map[string]string) {
	t.Helper()
	got := maps.Clone(c.node.SettingSources)
	maps.DeleteFunc(got, func(_, source string) bool { return source == "default" })
	if !maps.Equal(got, want) {
		t.Errorf("the node overrides %v, want %v", got, want)
	}
}

func TestAGivenValueOverridesTheClusterEvenIfItIsTheDefault(t *testing.T) {
	flags := newServe(nil).Flags()
	errFlags := flags.Parse([]string{"--config", writeFile(t, "base_domains: []\n"), "--default-encryption=false", "--max-upload-age="})
	c, err := readSettings(flags, []string{"PARTSTORE_GC_GRACE=10m", "PARTSTORE_S3_REGION="})
	if err := errors.Join(errFlags, err); err != nil {
		t.Fatal(err)
	}
	checkOverrides(t, c, map[string]string{"base_domains": "file", "default_encryption": "flag", "gc_grace": "environment"})
}

func TestThePackagedFileOverridesNothing(t *testing.T) {
	c, err := readSettings(newServe(nil).Flags(), []string{"PARTSTORE_CONFIG=../../deploy/systemd/partstore.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	checkOverrides(t, c, nil)
}

func TestMinIOVariablesOverrideTheClusterButMinIODefaultsDoNot(t *testing.T) {
	environ := []string{"MINIO_REGION=us-east-1", "MINIO_KMS_AUTO_ENCRYPTION=off", "PARTSTORE_S3_ACL_HEADERS=ignore"}
	args, errArgs := miniocompat.ParseArguments([]string{"server", t.TempDir()})
	values, native, errNative := nativeSettings(environ)
	server, err := miniocompat.NewServer(args, environ, native, "")
	if err := errors.Join(errArgs, errNative, err); err != nil {
		t.Fatal(err)
	}
	applyMinIOSettings(values, server)
	c, err := assemble(values)
	if err != nil || !c.node.MinIOAdminAPI || c.node.SettingSources["minio_admin_api"] != "default" {
		t.Fatalf("minio_admin_api is not on by default: %v, %v", c.node.SettingSources, err)
	}
	want := map[string]string{"s3_region": "MINIO_REGION", "default_encryption": "MINIO_KMS_AUTO_ENCRYPTION", "s3_acl_headers": "environment"}
	checkOverrides(t, c, want)
	for _, s := range clustersettings.All() {
		if _, recorded := c.node.OtherSettings[envName(s.Key)]; recorded != (want[s.Key] != "") {
			t.Errorf("a backup records %s: %t", s.Key, recorded)
		}
	}
}
