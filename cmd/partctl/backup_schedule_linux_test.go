package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
)

func TestScheduledBackups(t *testing.T) {
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	for _, test := range []struct {
		name string
		run  func(realNode, string)
	}{
		{"bad input", testBadBackupSchedules},
		{"failure", testFailedScheduledBackup},
		{"hang", testHungScheduledBackup},
		{"then", testCommandAfterBackup},
		{"incomplete", testIncompleteScheduledBackup}, // last, because it damages an object
	} {
		t.Run(test.name, func(t *testing.T) {
			n := realNode{t, cluster}
			test.run(n, filepath.Join(t.TempDir(), "50% a-b"))
			n.must("backup schedule --off --no-timer")
			n.want(0, "expects no backups", "backup schedule")
			n.await(false, "scheduled backup", "health")
		})
	}
}

func testBadBackupSchedules(n realNode, dir string) {
	for _, line := range []string{
		"create --every 0s", "create --every 1500ms", "create --every 9000h", "create --every 1h --keep 0", "create --mount mnt",
		"schedule --off", "schedule --every 5h", "schedule --at 25:00", "schedule --keep 0", "schedule --no-timer --keep 3",
	} {
		n.want(2, "usage", "backup "+line, dir)
	}
	for _, line := range []string{"backup create", "backup create --every 1h", "backup schedule", "registry backup"} {
		n.want(2, "restic", line, "offsite:partstore")
	}
	n.want(0, "expects no backups", "backup schedule")
}

func testFailedScheduledBackup(n realNode, dir string) {
	n.want(1, "not mounted", "backup create --every 24h --mount", filepath.Dir(dir), dir)
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		n.t.Errorf("the run wrote below the empty mount point: %v", err)
	}
	n.restart()
	n.must("wait --for healthy --timeout 1m")
	n.want(0, "backup_failed", "health")
	n.must("backup schedule --no-timer", dir)
	n.must("backup create", n.t.TempDir()) // another job must not hide the failure
	n.want(0, "not mounted", "health")
	n.must("backup create", dir)
	n.await(false, "backup_failed", "health")
	n.want(0, "every 24h", "backup schedule")
	n.want(0, "no longer watches", "backup create --every 1h", n.t.TempDir())
}

func testHungScheduledBackup(n realNode, dir string) {
	marker := filepath.Join(dir, "partstore-backup")
	n.cluster.Must(os.Mkdir(dir, 0o700))
	n.cluster.Must(syscall.Mkfifo(marker, 0o600))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.run("backup create --every 1s", dir)
	}()
	n.await(true, "backup_overdue", "health")
	n.must("backup schedule --no-timer --every 1s", dir) // this must not restart the interval
	n.want(0, "backup_overdue", "health")

	pipe, err := os.OpenFile(marker, os.O_RDWR, 0)
	n.cluster.Must(err)
	n.cluster.Must(os.Remove(marker))
	n.cluster.Must(pipe.Close())
	<-ended
	n.cluster.Must(os.RemoveAll(dir))
	n.must("backup create", dir)
	status, err := n.cluster.Admin(1).Status(n.t.Context())
	n.cluster.Must(err)
	if since := status.BackupSchedule.Since; since.Before(status.LastBackup.AsOf) {
		n.t.Errorf("after a complete backup, the interval still begins at %s", since)
	}
}

func testCommandAfterBackup(n realNode, dir string) {
	n.want(1, "backup 1 was written", "backup create --every 24h --then", "exit 7", dir)
	n.want(0, "exit status 7", "health")
	n.want(0, "2.json", "backup create --every 24h --then", "ls '"+dir+"'", dir)
	n.await(false, "backup_failed", "health")
	n.want(1, "stopped after 1s", "backup create --every 1s --then", "sleep 600 | cat", dir)
}

func testIncompleteScheduledBackup(n realNode, dir string) {
	const text = "the only copy"
	n.must("bucket create docs")
	n.wantS3(200, rootKey, "PUT /docs/a", text)
	n.cluster.Damage(1, []byte(text))
	n.want(3, "INCOMPLETE", "backup create --every 24h", dir)
	n.await(true, "backup 1 is incomplete", "health")
}
