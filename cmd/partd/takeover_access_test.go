package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

const (
	publicPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:GetObject"],"Resource":["**"]}]}`
	expiryRule   = `<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter></Filter><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>`
)

// startAndCopy starts a server, and waits until it has copied the volume.
func startAndCopy(t *testing.T, dir string) volumeServer {
	t.Helper()
	s := startOnVolume(t, dir)
	s.await(admin.TakeoverCopied)
	return s
}

// stripState removes the records that release 0.5 did not have from a state file.
func stripState(path string) error {
	var fields map[string]json.RawMessage
	text, err := os.ReadFile(path)
	if err := errors.Join(err, json.Unmarshal(text, &fields)); err != nil {
		return err
	}
	for _, name := range []string{"access_cluster", "identity_record", "setting_records"} {
		delete(fields, name)
	}
	text, err = json.Marshal(fields)
	return errors.Join(err, os.WriteFile(path, text, 0o600))
}

func TestAReturnKeepsTheRevocationsOfBothSides(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for name, editState := range map[string]func(string) error{"current state": nil, "state of 0.5": stripState, "lost state": os.Remove} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := volumetest.New(t, volumetest.Options{})
			w.Bucket("site", volumetest.Settings{Policy: publicPolicy, Lifecycle: expiryRule})
			w.Bucket("closed", volumetest.Settings{Policy: publicPolicy})
			for _, user := range []string{"stays123", "left-minio", "left-here"} {
				putUser(w, user)
			}
			s := startAndCopy(t, w.Dir)
			s.await(admin.TakeoverCopied)
			expectS3(t, volumeRoot, "GET", s.url+"/site?policy", 200)
			expectS3(t, volumeRoot, "GET", s.url+"/site?lifecycle", 200)
			expectS3(t, volumeRoot, "DELETE", s.url+"/closed?policy", 204)
			s.must(s.admin.DeleteKey(t.Context(), "left-here"))
			s.kill()

			w.WriteFile(".minio.sys/tmp/upload", nil)
			w.Bucket("site", volumetest.Settings{})
			w.Bucket("closed", volumetest.Settings{Policy: publicPolicy, Lifecycle: expiryRule})
			for _, path := range []string{"users/left-minio", "policydb/users/left-minio.json"} {
				s.must(os.RemoveAll(filepath.Join(w.Dir, ".minio.sys/config/iam", path)))
			}
			if editState != nil {
				s.must(editState(filepath.Join(w.Dir, datadir.VolumeDataDir, datadir.TakeoverNote)))
			}
			s = startAndCopy(t, w.Dir)
			for user, status := range map[string]int{"stays123": 200, "left-minio": 403, "left-here": 403} {
				expectS3(t, user, "GET", s.url+"/site", status)
			}
			for _, path := range []string{"/site?policy", "/site?lifecycle", "/closed?policy"} {
				expectS3(t, volumeRoot, "GET", s.url+path, 404)
			}
			if editState == nil {
				expectS3(t, volumeRoot, "GET", s.url+"/closed?lifecycle", 200)
				s.wantLost(admin.TakeoverCopied)
			}
		})
	}
}

// wantLost checks that the lost access has one item for each name.
func (s volumeServer) wantLost(state string, names ...string) admin.Acknowledgement {
	s.Helper()
	got := s.await(state)
	if len(got.LostAccess) != len(names) || got.NeedsAttention() != (len(names) > 0) {
		s.Fatalf("want the loss of %q, got %+v", names, got)
	}
	for i, name := range names {
		if !strings.Contains(got.LostAccess[i], name) {
			s.Errorf("%q does not name %q", got.LostAccess[i], name)
		}
	}
	return admin.NewAcknowledgement(got.LostAccess)
}

func TestLostAccessShowsUntilItIsAcknowledged(t *testing.T) {
	t.Parallel()
	lossy := strings.Replace(publicPolicy, `"Action"`, `"Condition":{"StringEquals":{"aws:username":[""]}},"Action"`, 1)
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("site", volumetest.Settings{Policy: lossy})
	putUser(w, "first user")
	s := startAndCopy(t, w.Dir)
	first := s.wantLost(admin.TakeoverCopied, "first user", `bucket "site"`)
	_, err := admin.AcknowledgeLostAccess.Call(t.Context(), s.admin, first)
	s.must(err)
	s.wantLost(admin.TakeoverCopied)
	s.kill()

	w.WriteFile(".minio.sys/tmp/upload", nil)
	w.Bucket("site", volumetest.Settings{Policy: lossy, Lifecycle: expiryRule})
	putUser(w, "second user")
	s = startAndCopy(t, w.Dir)
	if _, err := admin.AcknowledgeLostAccess.Call(t.Context(), s.admin, first); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("acknowledging another list: %v", err)
	}
	s.await(admin.TakeoverCopied)
	s.must(s.free(false))
	s.await(admin.TakeoverFreed)
	s.kill()

	s = startOnVolume(t, w.Dir)
	_, err = admin.AcknowledgeLostAccess.Call(t.Context(), s.admin, s.wantLost(admin.TakeoverFreed, "second user"))
	s.must(err)
	s.wantLost(admin.TakeoverFreed)
}
