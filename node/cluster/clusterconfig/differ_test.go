package clusterconfig

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// membersWith returns a node for each VALUE/SOURCE. A dash stands for a node without a value of its own.
func membersWith(key, values string) (all []Member) {
	for i, own := range strings.Fields(values) {
		m := Member{Profile: Profile{File: "/etc/p.yaml"}}
		m.Name = fmt.Sprint("n", i+1)
		if value, source, ok := strings.Cut(own, "/"); ok {
			m.Own = map[string]OwnValue{key: {value, source}}
		}
		all = append(all, m)
	}
	return all
}

func TestAdviceForNodesThatDiffer(t *testing.T) {
	for _, tc := range []struct {
		key, nodes, cluster string
		held                bool
		steps               []string
	}{
		{key: "default_encryption", nodes: "- false/file", cluster: "true", steps: []string{"n2.*unset default_encryption"}},
		{key: "default_encryption", nodes: "- true/file", cluster: "false", steps: []string{"partctl config set default_encryption true"}},
		{key: "max_upload_age", nodes: "1h/file - -", held: true, steps: []string{"^finish the upgrade.*partctl upgrade status"}},
		{key: "max_upload_age", nodes: "1h/file - -", steps: []string{"n1.*unset max_upload_age", "^or.*set max_upload_age 1h"}},
		{key: "gc_interval", nodes: "1h/flag -"},
		{key: "base_domains", nodes: "a.test,b.test/flag *.B.test,a.test/file"},
		{key: "s3_region", nodes: "a/flag b/default -", cluster: "a"},
		{key: "s3_region", nodes: "- - a/flag", steps: []string{"partctl config set s3_region a"}},
		{key: "s3_region", nodes: "-a/default -", steps: []string{"partctl config set s3_region=-a"}},
		{key: "s3_region", nodes: "b/flag a/file a/file", steps: []string{"set s3_region a", "on n1, remove the flag --s3-region"}},
		{key: "s3_region", nodes: "- a/file", cluster: "b", steps: []string{"n2.*unset s3_region --config /etc/p.yaml", "^or.*s3_region a"}},
		{key: "s3_region", nodes: "b/flag a/environment", cluster: "b", steps: []string{"n2, remove the variable PARTSTORE_S3_REGION"}},
		{key: "s3_region", nodes: "b/flag a/MINIO_REGION", cluster: "b", steps: []string{"n2, remove the variable MINIO_REGION"}},
		{key: "s3_region", nodes: "a/node - b/flag", held: true, steps: []string{"n2.*partd config set s3_region a", `n3.*--s3-region to "a"`}},
	} {
		cluster := map[string]string{}
		if tc.cluster != "" {
			cluster[tc.key] = tc.cluster
		}
		var got []string
		for _, d := range differences(membersWith(tc.key, tc.nodes), cluster, !tc.held) {
			for _, step := range d.Steps {
				got = append(got, fmt.Sprint(step.Text, step.Commands))
			}
		}
		if !slices.EqualFunc(got, tc.steps, func(step, want string) bool { return regexp.MustCompile(want).MatchString(step) }) {
			t.Errorf("%+v: the steps are %q", tc, got)
		}
	}
}

func TestAnUnsetIsPreviewedWithEachNodesDefault(t *testing.T) {
	setting, err := clustersettings.Lookup("max_upload_idle")
	if err != nil {
		t.Fatal(err)
	}
	d := newDraft(metadata.ClusterSettings{Values: map[string]string{setting.Key: "100h"}}, "")
	d.unset(setting.Key)
	got := transitions(setting, membersWith(setting.Key, "24h/default 24h/default 1h/flag"), d)
	if want := []transition{{"100h", "never"}, {"100h", "24h"}}; !slices.Equal(got, want) {
		t.Errorf("the transitions are %v, want %v", got, want)
	}
}

func TestEachPreviewSeesTheWholeChange(t *testing.T) {
	settings, values, err := normalize(admin.SettingsChange{Set: map[string]string{"backup_keep": "5", "backup_interval": "8h"}})
	if err != nil {
		t.Fatal(err)
	}
	d := &draft{next: metadata.ClusterSettings{Values: values}}
	s := New(Config{
		Follower: &Follower{live: clustersettings.New(clustersettings.Own{Values: clustersettings.Defaults()})},
		Preview: func(_ context.Context, _ string, from, to *clustersettings.Values) (string, error) {
			return fmt.Sprint(from.BackupKeep, from.BackupInterval.Hours(), to.BackupKeep, to.BackupInterval.Hours()), nil
		},
	})
	if got, err := s.deletions(t.Context(), settings, nil, d); err != nil || !slices.Equal(got, []string{"14 24 5 8"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestEncryptionWarnsOfPlainReplication(t *testing.T) {
	s := New(Config{PlainReplication: func(context.Context) ([]metadata.Consumer, error) { return make([]metadata.Consumer, 1), nil }})
	for value, want := range map[string]int{"true": 1, "false": 0} {
		got, err := s.warnings(t.Context(), admin.SettingsChange{Set: map[string]string{"default_encryption": value}})
		if err != nil || len(got) != want {
			t.Errorf("%s: got %q, %v", value, got, err)
		}
	}
}
