package console

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

const objectsVersioned = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

func objectsRoute(bucket string, params ...string) string {
	query := url.Values{"bucket": {bucket}}
	for i := 0; i < len(params); i += 2 {
		query.Set(params[i], params[i+1])
	}
	return "#/objects?" + query.Encode()
}

// objectsPicture returns a PNG image that is 480 pixels wide.
func objectsPicture(t testing.TB) string {
	picture := image.NewRGBA(image.Rect(0, 0, 480, 240))
	for x := range 480 {
		for y := range 240 {
			picture.Set(x, y, color.RGBA{uint8(x / 2), uint8(y), 200, 255})
		}
	}
	var encoded bytes.Buffer
	if err := png.Encode(&encoded, picture); err != nil {
		t.Fatal(err)
	}
	return encoded.String()
}

// awaitRows waits until the object browser has this many rows.
func (b *browser) awaitRows(n int) {
	b.t.Helper()
	b.await(js("document.querySelectorAll('.object-browser tbody tr').length === %s && !document.querySelector('.object-browser .loading')", n))
}

func (b *browser) awaitDialogs(n int) {
	b.t.Helper()
	b.await(js("document.querySelectorAll('dialog').length === %s", n))
}

// confirm clicks a button of the open dialog once that shows the question.
func (b *browser) confirm(question, button string) {
	b.t.Helper()
	b.awaitText(question)
	b.click(button)
}

// awaitDetails waits until the details panel has loaded, and shows the texts.
func (b *browser) awaitDetails(texts ...string) {
	b.t.Helper()
	b.awaitText(texts...)
	b.await("!!document.querySelector('.drawer') && !document.querySelector('.drawer .loading')")
}

func TestObjectFromUploadToUndelete(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	b := startBrowser(t)
	const name = "summer 100% + more.png"
	picture, file := objectsPicture(t), filepath.Join(t.TempDir(), name)
	b.must(os.WriteFile(file, []byte(picture), 0o600))
	for _, nodes := range []int{1, 6} {
		b.run(fmt.Sprint(nodes, " nodes"), func(b *browser) {
			s := startSite(b.t, nodes)
			defer b.call("Page.navigate", object{"url": "about:blank"}, nil) // before the cluster stops
			b.signIn(s.console(nodes), rootKey)
			b.click("Create bucket")
			b.fill("Bucket name", "photos")
			b.click("Versioning")
			b.click("Create bucket")
			b.awaitText("This bucket is empty")
			s.Eventually("versioning is enabled", func() bool { return strings.Contains(s.s3("GET", "/photos?versioning", ""), "Enabled") })

			b.pickFiles("Upload files", file)
			b.awaitRows(1)
			b.click(name)
			b.await("document.querySelector('.preview img')?.naturalWidth === 480")

			b.click("Share")
			b.choose("Link expires after", "1 hour")
			b.click("Create link")
			b.awaitText("The link expires on")
			link := b.copied(func() { b.click("Copy link") })
			if got := s.fetch("GET", link, ""); got.Body != picture {
				b.t.Errorf("%s: status %d, %d bytes", link, got.Status, len(got.Body))
			}
			b.click("Done")
			b.awaitDialogs(1)

			b.click("Delete")
			b.awaitText("You can undo this")
			b.confirm("Delete 1 object (", "Delete")
			b.awaitDialogs(0)
			b.awaitText("This bucket is empty")
			if got := s.fetch("GET", link, ""); got.Status < 400 {
				b.t.Errorf("the link to a deleted object returns %d", got.Status)
			}

			b.click("Show deleted")
			b.click("Undelete")
			b.awaitNoText(name + " Deleted")
			saved, content := b.download(func() { b.click("Download " + name) })
			if saved != name || string(content) != picture {
				b.t.Errorf("downloaded %q with %d bytes, want %q with %d", saved, len(content), name, len(picture))
			}
			if versions := s.s3("GET", "/photos?versions", ""); strings.Count(versions, "<VersionId>") != 1 {
				b.t.Errorf("undelete must remove the delete marker and add no version: %s", versions)
			}
		})
	}
}

func TestObjectBrowser(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1)
	b.signIn(s.console(1), rootKey)
	for _, part := range []struct {
		name string
		test func(*browser, *site)
	}{
		{"pages", objectsPages}, {"details", objectsDetails}, {"odd keys", objectsOddKeys}, {"versions", objectsVersions},
		{"undelete", objectsUndelete}, {"copy in parts", objectsCopyInParts}, {"lock", objectsLock}, {"stop", objectsStop},
		{"limited keys", objectsLimitedKeys},
	} {
		b.run(part.name, func(b *browser) {
			s.T = b.t
			defer func() { s.T = t }()
			part.test(b, s)
		})
	}
}
