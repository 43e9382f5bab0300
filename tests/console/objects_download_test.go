package console

import (
	"bytes"
	"fmt"
	"image/png"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// pdfViewer is the origin of Chromium's built-in viewer.
const pdfViewer = "chrome-extension://mhjfbmdgcfjbbpaeojofohoefgiehjai/"

// greenPDF has one page with a green rectangle.
const greenPDF = "%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n" +
	"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R>>endobj\n" +
	"4 0 obj<</Length 28>>stream\n0 1 0 rg 50 400 500 350 re f\nendstream endobj\ntrailer<</Root 1 0 R>>\n%%EOF"

func (b *browser) showsGreen() bool {
	var shot struct{ Data []byte }
	b.call("Page.captureScreenshot", object{}, &shot)
	picture, err := png.Decode(bytes.NewReader(shot.Data))
	b.must(err)
	for x := 0; x < picture.Bounds().Dx(); x += 20 {
		for y := 0; y < picture.Bounds().Dy(); y += 20 {
			if red, green, blue, _ := picture.At(x, y).RGBA(); red+blue == 0 && green == 0xffff {
				return true
			}
		}
	}
	return false
}

// checkZIP clicks a button, and reads the download with Info-ZIP.
func (b *browser) checkZIP(button, wantName string, entries ...string) {
	b.t.Helper()
	if _, err := exec.LookPath("unzip"); err != nil {
		b.t.Skip("SKIPPED: unzip is not installed")
	}
	name, _ := b.download(func() { b.click(button) })
	file := filepath.Join(b.downloads, b.saved.guid)
	b.must(exec.Command("unzip", "-t", file).Run())
	if out, err := exec.Command("unzip", "-Z1", file).Output(); err != nil || name != wantName || string(out) != strings.Join(entries, "\n")+"\n" {
		b.t.Errorf("%s has %q: %v", name, out, err)
	}
}

func TestZIPAndPDFAndPublicURL(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 1)
	s.s3("PUT", "/files", "")
	s.s3("PUT", "/files?policy", `{"Version": "2012-10-17",
		"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/docs/*.pdf"}]}`)
	s.s3("PUT", "/files/docs/report.pdf", greenPDF)
	s.s3("PUT", "/files/docs/sub/notes.txt", "notes")
	names := make([]string, 80) // too long for a URL
	for i := range names {
		names[i] = fmt.Sprintf("%0250d", i)
		s.s3("PUT", "/files/many/"+names[i], "")
	}
	b.signIn(s.console(1), rootKey)

	b.run("folder", func(b *browser) {
		b.goTo(objectsRoute("files", "prefix", "docs/"))
		b.awaitRows(2)
		b.checkView("zip-folder")
		b.checkZIP("Download folder", "docs.zip", "report.pdf", "sub/notes.txt")
		b.click("Actions for sub")
		b.checkZIP("Download as ZIP", "sub.zip", "sub/notes.txt")
	})
	b.run("selection", func(b *browser) {
		b.goTo(objectsRoute("files", "prefix", "many/"))
		b.awaitRows(len(names))
		b.click("Select all")
		b.checkZIP("Download ZIP", "many.zip", names...)
		s.s3("DELETE", "/files/many/"+names[0], "")
		b.click("Download ZIP")
		b.awaitText("The ZIP will be incomplete")
		b.checkView("zip-incomplete")
		b.checkZIP("Download the rest", "many.zip", append(names[1:], "_OMITTED-FILES.txt")...)
	})
	b.run("refused download", func(b *browser) {
		s.s3("PUT", "/brief", "")
		s.s3("PUT", "/brief/a", "")
		s.s3("PUT", "/brief/b", "")
		b.goTo(objectsRoute("brief"))
		b.awaitRows(2)
		b.click("Select all")
		s.s3("DELETE", "/brief/a", "")
		b.click("Download ZIP")
		b.awaitText("The ZIP will be incomplete")
		s.s3("DELETE", "/brief/b", "")
		s.s3("DELETE", "/brief", "")
		b.click("Download the rest")
		b.awaitText("The ZIP was not downloaded.", "does not exist")
	})
	b.run("PDF and public URL", func(b *browser) {
		b.goTo(objectsRoute("files", "key", "docs/sub/notes.txt"))
		b.awaitDetails("notes", "ETag")
		b.awaitNoText("Public URL")
		b.goTo(objectsRoute("files", "key", "docs/report.pdf"))
		b.click("Preview PDF")
		b.until(b.showsGreen, func() string { return "the PDF is not drawn" })
		b.checkView("pdf")
		// The frame holds only Chromium's empty wrapper around the viewer.
		b.await("(d => !d || d.contentType === 'application/pdf' && !d.scripts.length)(document.querySelector('iframe.preview').contentDocument)")
		if !slices.Contains(b.requests, pdfViewer+"index.html") {
			b.t.Error("the PDF is not in the viewer's origin")
		}
		if address := b.copied(func() { b.click("Copy public URL") }); s.fetch("GET", address, "").Body != greenPDF {
			b.t.Errorf("%s does not serve the object", address)
		}
	})
	b.run("page disguised as a PDF", func(b *browser) {
		s.s3("PUT", "/files/page.pdf", objectsActive["html"]+greenPDF, "Content-Type", "application/pdf; x=,text/html")
		b.goTo(objectsRoute("files", "key", "page.pdf"))
		b.awaitDetails("text/html")
		b.click("Preview PDF")
		b.until(b.showsGreen, func() string { return "the PDF is not drawn" })
		if b.payloadRan() {
			b.t.Error("its script ran")
		}
	})
}
