package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// offeredPart is a part as a client sends it.
type offeredPart struct {
	backuppart.Header
	data string
	sum  backuppart.Sum
}

func (p offeredPart) withData(data string) offeredPart {
	return offeredPart{p.Header, data, sha256.Sum256([]byte(data))}
}

// neededParts lists in small pages.
func (s *repairSite) neededParts() (parts []admin.NeededPart) {
	c := s.tokenClient()
	for q := (admin.NeededPartQuery{Limit: 4}); ; {
		page, err := admin.ListNeededParts.Call(s.t.Context(), c, q)
		if err != nil || len(page.Parts) > q.Limit {
			s.t.Fatalf("%+v, %v", page, err)
		}
		parts = append(parts, page.Parts...)
		if q.After = page.Next; q.After == "" {
			return parts
		}
	}
}

func (s *repairSite) keyOf(p admin.NeededPart) string {
	owners, err := admin.ListPartOwners.Call(s.t.Context(), s.tokenClient(), admin.PartOwnerQuery{Uploads: []layout.UploadID{p.Upload}})
	s.cluster.Must(err)
	return owners.Objects[0].Key
}

// savedPart reads a part of one block from the backup of a single node, where each of its chunks is a whole copy.
func (s *repairSite) savedPart(p admin.NeededPart) offeredPart {
	ctx := s.t.Context()
	report, err := s.cluster.Admin(1).InspectVersion(ctx, "plain", s.keyOf(p), "")
	s.cluster.Must(err)
	chunks, err := chunkstore.OpenReadOnly(chunkstore.DiskConfig{Dir: filepath.Join(s.dir, "chunks")})
	s.cluster.Must(err)
	defer chunks.Close()
	info, err := chunks.Stat(ctx, layout.ChunkID{Attempt: report.Parts[0].Attempt})
	s.cluster.Must(err)
	r, err := chunks.Open(ctx, info.ID, 0, -1)
	s.cluster.Must(err)
	defer r.Close()
	block := make([]byte, layout.BlockSize)
	n, err := r.Next(block)
	s.cluster.Must(err)
	return offeredPart{Header: backuppart.Header{Ref: p.Ref, Label: info.Label}}.withData(string(block[:n]))
}

func (s *repairSite) streamOf(parts ...offeredPart) *bytes.Buffer {
	var b bytes.Buffer
	w := backuppart.NewWriter(&b)
	for _, p := range parts {
		w.Begin(p.Header)
		io.WriteString(w, p.data)
		w.End(p.sum)
	}
	s.cluster.Must(w.Close())
	return &b
}

func (s *repairSite) offer(what string, want admin.PartOutcome, p offeredPart) {
	s.t.Helper()
	got, err := admin.StoreParts.Upload(s.t.Context(), s.tokenClient(), admin.None{}, s.streamOf(p))
	if err != nil || got.Results[0].Outcome != want {
		s.t.Errorf("%s: %+v, %v; want %s", what, got, err, want)
	}
}

// loseEveryPart backs up a node with one drive, and then damages all its data.
func (s *repairSite) loseEveryPart() map[string]offeredPart {
	s.must("backup create", s.dir)
	for path := range s.objects {
		report, err := s.cluster.Admin(1).InspectVersion(s.t.Context(), "plain", filepath.Base(path), "")
		s.cluster.Must(err)
		s.cluster.Damage(1, []byte(s.savedPart(admin.NeededPart{Ref: backuppart.Ref{Upload: report.ID}}).data))
	}
	s.unreadable()
	s.cluster.Eventually("every part is listed", func() bool { return len(s.neededParts()) == len(s.objects) })
	parts := map[string]offeredPart{}
	for _, p := range s.neededParts() {
		parts[s.keyOf(p)] = s.savedPart(p)
	}
	return parts
}

func TestBackupRepairChecksEachPart(t *testing.T) {
	s := startRepairSite(t, 1, 1, layout.Scheme{})
	for _, key := range []string{"a", "deleted", "replaced"} {
		s.put("/plain/"+key, 500)
	}
	s.putEncrypted("/plain/x", 500)
	s.putEncrypted("/plain/y", 500)
	parts := s.loseEveryPart()
	x, y := parts["x"], parts["y"]

	s.offer("wrong MD5", admin.PartRejected, parts["a"].withData(parts["deleted"].data))
	s.offer("wrong SHA-256", admin.PartRejected, offeredPart{x.Header, y.data, x.sum})
	s.offer("another encrypted part", admin.PartRejected, offeredPart{backuppart.Header{Ref: x.Ref, Label: y.Label}, y.data, y.sum})
	s.offer("no label", admin.PartRejected, offeredPart{backuppart.Header{Ref: x.Ref}, x.data, x.sum})
	otherID, otherSize := x, x.withData("short")
	otherID.ID, otherSize.Size = y.ID, 5
	s.offer("wrong identity", admin.PartUnneeded, otherID)
	s.offer("wrong size", admin.PartUnneeded, otherSize)

	s.put("/plain/replaced", 500)
	s.request(http.MethodDelete, "/plain/deleted", "")
	s.offer("replaced", admin.PartUnneeded, parts["replaced"])
	s.offer("deleted", admin.PartUnneeded, parts["deleted"])
	s.wantUnreadable("/plain/a", "/plain/deleted", "/plain/x", "/plain/y")

	s.offer("the right data", admin.PartStored, x)
	s.offer("readable", admin.PartUnneeded, x.withData(y.data))
	s.wantUnreadable("/plain/a", "/plain/deleted", "/plain/y")

	testRepairRefusals(s)
}

func errorOf[T any](_ T, err error) error { return err }

func testRepairRefusals(s *repairSite) {
	ctx := s.t.Context()
	c, tokenless := s.tokenClient(), s.cluster.Admin(1)
	tooMany := admin.MaxRepairParts + 1
	for want, errs := range map[error][]error{
		admin.ErrUnauthorized: {
			errorOf(admin.ListNeededParts.Call(ctx, tokenless, admin.NeededPartQuery{})),
			errorOf(admin.BeginBackupRepair.Call(ctx, tokenless, admin.BackupRepairRequest{})),
			errorOf(admin.StoreParts.Upload(ctx, tokenless, admin.None{}, s.streamOf())),
			errorOf(admin.ListPartOwners.Call(ctx, tokenless, admin.PartOwnerQuery{})),
		},
		admin.ErrInvalid: {
			errorOf(admin.ListNeededParts.Call(ctx, c, admin.NeededPartQuery{After: "a key"})),
			errorOf(admin.ListNeededParts.Call(ctx, c, admin.NeededPartQuery{Limit: admin.MaxNeededLimit + 1})),
			errorOf(admin.BeginBackupRepair.Call(ctx, c, admin.BackupRepairRequest{Bytes: -1})),
			errorOf(admin.StoreParts.Upload(ctx, c, admin.None{}, strings.NewReader("not a stream"))),
			errorOf(admin.StoreParts.Upload(ctx, c, admin.None{}, s.streamOf(make([]offeredPart, tooMany)...))),
			errorOf(admin.ListPartOwners.Call(ctx, c, admin.PartOwnerQuery{Uploads: make([]layout.UploadID, tooMany)})),
		},
		admin.ErrRefused: {errorOf(admin.BeginBackupRepair.Call(ctx, c, admin.BackupRepairRequest{Bytes: 1 << 55}))},
	} {
		for i, err := range errs {
			if !errors.Is(err, want) {
				s.t.Errorf("request %d: %v, want %v", i, err, want)
			}
		}
	}
}
