package support

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"time"
)

// Bundle is a .tar.gz that is being made, in memory. Pack reports the errors of all calls.
type Bundle struct {
	disguise *disguise
	packed   bytes.Buffer
	gzip     *gzip.Writer
	tar      *tar.Writer
	err      error
}

// NewBundle returns an empty one that keeps the names in its JSON, or disguises them.
func NewBundle(names bool) *Bundle {
	b := &Bundle{}
	if !names {
		b.disguise = newDisguise()
	}
	b.gzip = gzip.NewWriter(&b.packed)
	b.tar = tar.NewWriter(b.gzip)
	return b
}

// AddJSON adds a file with a value.
func (b *Bundle) AddJSON(name string, v any) {
	document, err := json.MarshalIndent(v, "", "  ")
	b.err = errors.Join(b.err, err)
	b.AddLines(name, append(document, '\n'))
}

// AddLines adds a file of JSON documents.
func (b *Bundle) AddLines(name string, documents []byte) {
	b.AddText(name, string(b.disguise.JSON(documents)))
}

// AddMetrics adds a file in the text format of Prometheus.
func (b *Bundle) AddMetrics(name, metrics string) { b.AddText(name, b.disguise.metrics(metrics)) }

// AddText adds a file that has no names of users in it.
func (b *Bundle) AddText(name, text string) {
	err := b.tar.WriteHeader(&tar.Header{Name: "partstore-support/" + name, Size: int64(len(text)), Mode: 0o644, ModTime: time.Now().Truncate(time.Second)})
	if err == nil {
		_, err = io.WriteString(b.tar, text)
	}
	b.err = errors.Join(b.err, err)
}

// Pack ends the bundle and returns it.
func (b *Bundle) Pack() ([]byte, error) {
	err := errors.Join(b.err, b.tar.Close(), b.gzip.Close())
	return b.packed.Bytes(), err
}
