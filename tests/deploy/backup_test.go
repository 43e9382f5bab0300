package deploy

import (
	"slices"
	"strings"
	"testing"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
)

func TestChartSchedulesBackups(t *testing.T) {
	if m := rendered(t, "replicas: 3"); m.backup.Name+m.expect.Name != "" {
		t.Error("backups are scheduled by default")
	}
	for values, want := range map[string]struct{ schedule, every string }{
		"backup: {existingClaim: nas}":                                               {"0 4 * * *", "--every=24h"},
		"backup: {existingClaim: nas, everyHours: 6, hour: 23, keep: 9}":             {"0 5-23/6 * * *", "--every=6h"},
		"backup: {existingClaim: nas, everyHours: 168, hour: 0}":                     {"0 0 * * 0", "--every=168h"},
		"backup: {existingClaim: nas}\ntls: {existingSecret: tls}":                   {"0 4 * * *", "--every=24h"},
		"backup: {existingClaim: nas}\nfullnameOverride: " + strings.Repeat("a", 52): {"0 4 * * *", "--every=24h"},
	} {
		m := rendered(t, values)
		for copies, job := range map[bool]batch.CronJob{true: m.backup, false: m.expect} {
			pod := job.Spec.JobTemplate.Spec.Template
			args := pod.Spec.Containers[0].Args
			if job.Spec.Schedule != want.schedule || !slices.Contains(args, want.every) || len(job.Name) > 52 {
				t.Errorf("%s: %s runs %q at %q", values, job.Name, args, job.Spec.Schedule)
			}
			if slices.ContainsFunc(pod.Spec.Volumes, func(v core.Volume) bool { return v.PersistentVolumeClaim != nil }) != copies {
				t.Errorf("%s: %s has the volumes %v", values, job.Name, pod.Spec.Volumes)
			}
			if label := "app.kubernetes.io/name"; pod.Labels[label] == m.clients.Spec.Selector[label] {
				t.Errorf("%s: the Service selects the pods of %s", values, job.Name)
			}
		}
	}
}
