package console

import (
	"crypto/rand"
	"flag"
	"fmt"
	mathrand "math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/partstore/partstore/node"
)

var readmeTraffic = flag.Duration("readme-traffic", 0, "retake the README's screenshot after this `duration` of uploads and downloads")

// TestReadmeScreenshot writes docs/console/cluster.png. The nodes report the real size of the disk that they share.
func TestReadmeScreenshot(t *testing.T) {
	if *readmeTraffic == 0 {
		t.Skip("opt-in: run it with make screenshot")
	}
	file, err := filepath.Abs("../../docs/console/cluster.png")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	s := startSite(t, 6, func(cfg *node.Config) { cfg.StoreFS, cfg.DataDir = nil, cfg.Name })
	s.s3("PUT", "/media", "")

	content := make([]byte, 1<<20)
	rand.Read(content)
	pace := time.NewTicker(time.Second)
	defer pace.Stop()
	for stored, end := 0, time.Now().Add(*readmeTraffic); time.Now().Before(end); <-pace.C {
		s.s3("PUT", fmt.Sprint("/media/", stored), string(content[:mathrand.IntN(len(content))]))
		stored++
		for range mathrand.IntN(2 + time.Now().Minute()%5) {
			s.s3("GET", fmt.Sprint("/media/", mathrand.IntN(stored)), "")
		}
	}

	b := startBrowser(t)
	b.signIn(s.console(1)+"#/cluster", rootKey)
	b.awaitText("Healthy", "Nodes up 6 of 6")
	b.resize(desktopWidth, 936, "light")
	b.capture(file, false)
}
