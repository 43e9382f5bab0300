package filefaults

import (
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestADriveOpensWithABadSectorInItsOwnFiles(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		n := s.startCluster(1)[0]
		for _, file := range []string{"store", "tombstones", "segments/00000001.segment"} {
			n.stop(syscall.SIGTERM)
			n.start(s.badSectors(n.drive + "/" + file))
			n.awaitReady()
			n.compare(n.objects)
			n.changeObjects()
		}
		n.stop(syscall.SIGKILL)
		n.checkAcrossRestart()
	})
}

func TestTheGuideDiscardsWhatADriveCannotRead(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		n := s.startCluster(1)[0]
		s.must(n.set("only-copy", "content"))
		n.stop(syscall.SIGTERM)
		n.start(reading("00000001.segment"))
		n.awaitReady()
		r, err := n.s3().Do(s.t.Context(), http.MethodGet, "/objects/only-copy", "")
		if err != nil || r.Status != http.StatusServiceUnavailable {
			s.t.Errorf("an object in an unread file: status %d, %v", r.Status, err)
		}
		for _, c := range manual.Read(s.t, "guides/troubleshooting.md#a-drive-cannot-read-some-files").Commands() {
			n.run(strings.Fields(strings.Replace(c.Script, "node3:/mnt/drive2", "node1:"+n.drive, 1))...)
		}
		n.await("the object is listed as lost", func() bool {
			out, _ := n.command("partctl", "object", "lost").Output() // the exit status is not 0 if there are any
			return strings.Contains(string(out), "only-copy")
		})
		for _, key := range slices.Collect(maps.Keys(n.objects)) {
			s.must(n.set(key, ""))
		}
		n.await("health is ok", func() bool { return n.try(nil, "partctl", "health") })
	})
}

func TestTheAdviceForAnUnreadableMirrorWorks(t *testing.T) {
	testtier.Gate(t)
	isolated(t, func(s *site) {
		n := s.startCluster(1)[0]
		reports := func(text string) bool {
			out, _ := n.command("partctl", "health").Output() // the exit status is not 0 while the node starts
			return strings.Contains(string(out), text)
		}
		mirrored := func() bool { return len(s.glob(n.drive+"/mirror/vote")) == 1 && !reports("registry_one_drive") }
		n.await("the registry is mirrored", mirrored)
		n.stop(syscall.SIGTERM)
		n.start(s.badSectors(n.drive + "/mirror/vote"))
		n.awaitReady()
		n.await("health warns", func() bool { return reports("registry_one_drive (warning)") })
		s.must(os.Rename(n.drive+"/mirror", n.drive+"/mirror.old"))
		n.await("the registry is mirrored again", mirrored)
		n.stop(syscall.SIGKILL)
		n.checkAcrossRestart()
	})
}
