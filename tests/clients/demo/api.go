package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// pageSize is the most parts that one listing returns.
const pageSize = 1000

// client reaches the demo's object through one API of one node.
type client interface {
	createBucket(ctx context.Context) error
	startUpload(ctx context.Context) (upload string, err error)
	putPart(ctx context.Context, upload string, index int, body io.Reader, size int64) error
	listParts(ctx context.Context, upload string) ([]part, error)
	complete(ctx context.Context, upload string, parts []part) error
	get(ctx context.Context) (io.ReadCloser, error)
	response(err error) (status int, code string) // that an error stands for
}

// part is an entry of a listing.
type part struct {
	number int
	size   int64
	etag   string
}

// api runs the steps that the demo repeats for S3 and QingStor.
type api struct {
	*show
	name    string
	clients []client // by node
	upload  string
	parts   []part
}

func (a *api) open(ctx context.Context, _ io.Writer) (_ string, err error) {
	if err := a.clients[0].createBucket(ctx); err != nil {
		return "", err
	}
	if a.upload, err = a.clients[1].startUpload(ctx); err != nil {
		return "", err
	}
	return "upload ID " + a.upload, nil
}

// list shows the parts and compares them with the source.
func (a *api) list(ctx context.Context, _ io.Writer) (_ string, err error) {
	if a.parts, err = a.clients[nodes-1].listParts(ctx, a.upload); err != nil {
		return "", err
	}
	var size int64
	for _, p := range a.parts {
		size += p.size
	}
	summary := fmt.Sprintf("%d parts, %d bytes", len(a.parts), size)
	if want := len(a.ranges()); len(a.parts) != want || size != a.source.size {
		return summary, fmt.Errorf("listed %s, uploaded %d parts, %d bytes", summary, want, a.source.size)
	}
	return summary, nil
}

func (a *api) complete(ctx context.Context, _ io.Writer) (string, error) {
	return "", a.clients[2].complete(ctx, a.upload, a.parts)
}

func (a *api) readBack(ctx context.Context, progress io.Writer) (string, error) {
	return a.eachRunning(func(c client) (string, error) {
		body, err := c.get(ctx)
		if err != nil {
			return "", err
		}
		defer body.Close()
		h := sha256.New()
		if _, err := io.Copy(io.MultiWriter(h, progress), body); err != nil {
			return "", err
		}
		if sum := [sha256.Size]byte(h.Sum(nil)); sum != a.sum {
			return "", fmt.Errorf("SHA-256 is %x, should be %x", sum, a.sum)
		}
		return "same SHA-256", nil
	})
}

func (a *api) askUnknown(ctx context.Context, _ io.Writer) (string, error) {
	var unknown [16]byte
	rand.Read(unknown[2:]) // the first two bytes name the registry shard
	return a.eachRunning(func(c client) (string, error) {
		_, err := c.listParts(ctx, hex.EncodeToString(unknown[:]))
		if err == nil {
			return "", errors.New("an unknown upload was found")
		}
		status, code := c.response(err)
		if status != http.StatusNotFound {
			return "", err
		}
		return "404 " + code, nil
	})
}

// eachRunning returns a line for each node that was not stopped.
func (a *api) eachRunning(ask func(client) (string, error)) (string, error) {
	var lines []string
	for i, c := range a.clients {
		if a.stopped[i] {
			continue
		}
		result, err := ask(c)
		if err != nil {
			return strings.Join(lines, "\n"), fmt.Errorf("%s API of %s: %w", a.name, a.cluster.Nodes[i].Name, err)
		}
		lines = append(lines, a.cluster.Nodes[i].Name+"  "+result)
	}
	return strings.Join(lines, "\n"), nil
}
