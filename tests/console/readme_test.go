package console

import (
	"bytes"
	"flag"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"mime"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

var readmePictures = flag.String("readme-pictures", "", "write the README's screenshots into this `directory`")

func requirePictures(t *testing.T) {
	if *readmePictures == "" {
		t.Skip("opt-in: run it with make screenshot")
	}
	if _, err := findBrowser(); err != nil {
		t.Fatal(err) // a skipped test would leave the old pictures unnoticed
	}
}

// TestReadmeScreenshotOfCluster takes the README's picture of six nodes.
func TestReadmeScreenshotOfCluster(t *testing.T) {
	testtier.Slow(t)
	requirePictures(t)
	b, s := startBrowser(t), startSite(t, 6)
	s.s3("PUT", "/media", "")
	content := strings.Repeat("x", 1<<20)
	for i := range 240 {
		clip := fmt.Sprint("/media/clip", i)
		s.s3("PUT", clip, content)
		if i%2 == 0 {
			s.s3("GET", clip, "")
		}
	}
	b.signIn(s.console(1), rootKey)
	// The picture shows /data in place of the temporary directories.
	for i := 1; i <= s.Nodes; i++ {
		b.eval(js("{ const {parse} = JSON; JSON.parse = text => parse(text.replaceAll(%s, '/data')) }", s.Dir(i)))
	}
	b.goTo("#/cluster")
	b.awaitText("Healthy", "Nodes up 6 of 6", "Objects 240")
	b.awaitNoText(filepath.Dir(s.Dir(1)))
	height, err := strconv.Atoi(b.eval("Math.round(document.querySelector('.nodes').getBoundingClientRect().bottom) + 14"))
	b.must(err)
	b.resize(desktopWidth, height, "light")
	b.capture(filepath.Join(*readmePictures, "cluster.png"), false)
}

// TestReadmeScreenshot takes the pictures of the file browser and of a bucket restore.
func TestReadmeScreenshot(t *testing.T) {
	testtier.Slow(t)
	requirePictures(t)
	b, s := startBrowser(t), startSite(t, 3)
	put := func(bucket, key, content string) {
		s.s3("PUT", objectPath(bucket, key), content, "Content-Type", mime.TypeByExtension(path.Ext(key)))
	}
	filler := func(kibibytes int) string { return strings.Repeat("x", kibibytes<<10) }
	for _, bucket := range []string{"/media", "/shared"} {
		s.s3("PUT", bucket, "")
		s.s3("PUT", bucket+"?versioning", objectsVersioned)
	}

	for i, name := range []string{"dawn", "foothills", "ridge", "summit", "valley"} {
		put("media", "landscapes/"+name+".jpg", landscape(t, i))
	}
	for key, size := range map[string]int{"originals/ridge.tif": 900, "thumbnails/ridge.jpg": 12, "catalog.pdf": 2410, "timelapse.mp4": 18_750} {
		put("media", "landscapes/"+key, filler(size))
	}
	b.signIn(s.console(1)+objectsRoute("media", "prefix", "landscapes/"), rootKey)
	b.resize(desktopWidth, 870, "light")
	b.awaitRows(9)
	b.click("ridge.jpg")
	b.awaitDetails("image/jpeg")
	b.await("[...document.images].some(image => image.naturalWidth === 1800)")
	b.capture(filepath.Join(*readmePictures, "files.png"), false)

	// Ransomware overwrites three files, deletes one and leaves a note.
	for key, size := range map[string]int{
		"budget.xlsx": 184, "contracts/lease.pdf": 640, "customers.csv": 1320, "handbook.pdf": 2950, "logo.svg": 6, "roadmap.docx": 92,
	} {
		put("shared", key, filler(size))
	}
	// The console shows whole seconds, so the damage must come in a later second than the chosen time.
	before := time.Now().Truncate(time.Second).Add(time.Second)
	b.await(js("Date.now() > %s", before.Add(time.Second).UnixMilli()))
	for _, key := range []string{"budget.xlsx", "contracts/lease.pdf", "customers.csv"} {
		put("shared", key, filler(700))
	}
	s.s3("DELETE", "/shared/roadmap.docx", "")
	put("shared", "README-RANSOM.txt", "Your files are encrypted.")
	b.goTo("#/history?bucket=shared&at=" + before.UTC().Format(time.RFC3339))
	b.awaitText("budget.xlsx Changed since", "roadmap.docx Deleted since")
	b.click("Restore this bucket…")
	b.awaitText("Delete README-RANSOM.txt", "Restore roadmap.docx")
	b.capture(filepath.Join(*readmePictures, "restore.png"), false)
	b.click("Start restore")
	b.awaitText("Finished", "4 restored, 1 deleted")
}

// landscape draws mountain ranges under an evening sky as a JPEG image. Each seed gives other mountains.
func landscape(t *testing.T, seed int) string {
	const width, height, ranges = 1800, 1000, 5
	blend := func(from, to color.RGBA, share float64) color.RGBA {
		mix := func(a, b uint8) uint8 { return uint8(float64(a) + share*(float64(b)-float64(a))) }
		return color.RGBA{mix(from.R, to.R), mix(from.G, to.G), mix(from.B, to.B), 255}
	}
	picture := image.NewRGBA(image.Rect(0, 0, width, height))
	for x := range width {
		for y := range height {
			picture.SetRGBA(x, y, blend(color.RGBA{70, 110, 190, 255}, color.RGBA{255, 200, 150, 255}, min(1, 2*float64(y)/height)))
		}
		for i := range ranges {
			crest := float64(430 + 115*i)
			for wave := 1.0; wave < 100; wave *= 2.1 {
				crest += 70 / wave * math.Sin(wave*(float64(x)/230+float64(7*i+3*seed)))
			}
			for y := int(crest); y < height; y++ {
				picture.SetRGBA(x, y, blend(color.RGBA{170, 145, 180, 255}, color.RGBA{20, 30, 65, 255}, float64(i)/(ranges-1)))
			}
		}
	}
	var encoded bytes.Buffer
	if err := jpeg.Encode(&encoded, picture, &jpeg.Options{Quality: 100 - seed}); err != nil {
		t.Fatal(err)
	}
	return encoded.String()
}
