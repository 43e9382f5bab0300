package clustertest

import (
	"maps"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

func TestAnExtractionWithATemporaryFileOverlapsABackup(t *testing.T) {
	testtier.Gate(t)
	s := startSite(t, 1)
	node := s.intercept(nil)
	s.put(10, 20)
	s.backUp(node, nodebackup.CreateOptions{})
	s.put(300_000, 0, 1, 5000, 70_000)
	s.backUp(node, nodebackup.CreateOptions{})
	want := maps.Clone(s.objects)

	d, err := nodebackup.Open(s.dir)
	s.Must(err)
	m, err := d.Manifest(0)
	s.Must(err)
	c, err := d.Contents(t.Context(), m)
	s.Must(err)
	c.SetRecordsInMemory(4)
	readsBefore := d.RegistryReads()
	nightly := sync.OnceFunc(func() {
		s.put(1, 2, 3, 4, 5)
		if b := s.backUp(node, nodebackup.CreateOptions{Keep: 1}); len(b.Deleted) != 1 {
			t.Errorf("the backup must delete the one that is not being read: %+v", b)
		}
		_, err := d.Manifest(m.Number)
		s.Must(err)
	})
	target := &site{Cluster: s.Cluster, dir: t.TempDir()}
	result, err := c.Extract(t.Context(), nodebackup.ExtractOptions{
		Selection: nodebackup.Selection{Bucket: "objects"}, Dir: target.dir, Progress: func(nodebackup.Status) { nightly() },
		Skipped: func(nodebackup.SkippedObject) error { return nil },
	})
	s.Must(err)
	if reads := d.RegistryReads() - readsBefore; reads != 3 {
		t.Errorf("the registry was read %d times; that must not grow with the objects", reads)
	}
	if pins, err := d.Pins(); err != nil || len(pins) > 0 {
		t.Errorf("pins after the extraction: %v, %v", pins, err)
	}
	if result.Written != len(want) || !maps.EqualFunc(want, target.files(), func(a string, b []byte) bool { return a == string(b) }) {
		t.Errorf("the files are not the objects: %+v", result)
	}
	_, err = c.Extract(t.Context(), nodebackup.ExtractOptions{Selection: nodebackup.Selection{Bucket: "absent"}})
	if pins, _ := d.Pins(); err == nil || len(pins) > 0 {
		t.Errorf("after an extraction that ends with %v, the pins are %v", err, pins)
	}
}
