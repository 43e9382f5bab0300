package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	randv2 "math/rand/v2"
	"os"
	"slices"
	"strings"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

const (
	nodes    = 6
	scheme   = "4+2"
	partSize = 8 << 20
	maxParts = 10_000
	key      = "demo-object"
)

// show is the state the steps of the demo hand on.
type show struct {
	*story
	source  *source
	sum     [sha256.Size]byte
	cluster *devcluster.Cluster
	apis    []*api
	stopped [nodes]bool
}

// demo tells the whole story.
func demo(ctx context.Context, opts options, s *story) (err error) {
	src, err := openSource(opts.file)
	if err != nil {
		return err
	}
	defer src.close()
	dir, err := os.MkdirTemp("", "partstore-demo-")
	if err != nil {
		return err
	}
	defer func() {
		if opts.keep {
			s.say("The cluster's data is in %s; to browse it in the console, run: partd dev --data %s", dir, dir)
			return
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	s.say("Partstore: %d nodes, scheme %s, %s of %d bytes in parts of %d MiB", nodes, scheme, src.name, src.size, partSizeOf(src.size)>>20)
	d := &show{story: s, source: src}
	defer func() {
		if d.cluster != nil {
			err = errors.Join(err, d.cluster.Close())
		}
	}()
	return d.run(ctx, opts, dir)
}

// run goes through the steps; the first that fails ends the story.
func (d *show) run(ctx context.Context, opts options, dir string) error {
	if err := d.do("Start the cluster", 0, func(io.Writer) (string, error) { return d.start(ctx, opts.partd, dir) }); err != nil {
		return err
	}
	type step struct {
		title string
		size  int64
		f     func(ctx context.Context, progress io.Writer) (string, error)
	}
	steps := []step{{"Compute the SHA-256 of the original", d.source.size, d.digest}}
	for _, a := range d.apis {
		steps = append(steps,
			step{a.name + ": create a bucket and start an upload", 0, a.open},
			step{a.name + ": upload the parts, each through the next node", d.source.size, a.put},
			step{a.name + ": list the parts through another node", 0, a.list},
			step{a.name + ": complete the upload", 0, a.complete})
	}
	steps = append(steps, step{"Stop two of the six nodes", 0, d.stopTwo})
	for _, a := range d.apis {
		steps = append(steps,
			step{a.name + ": read the object through each remaining node", d.source.size * (nodes - 2), a.readBack},
			step{a.name + ": ask each remaining node for an unknown upload", 0, a.askUnknown})
	}
	for _, step := range steps {
		if err := d.do(step.title, step.size, func(w io.Writer) (string, error) { return step.f(ctx, w) }); err != nil {
			return err
		}
	}
	d.say("Every byte came back through both APIs of every remaining node.")
	return nil
}

func (d *show) start(ctx context.Context, partd, dir string) (_ string, err error) {
	d.cluster, err = devcluster.Start(ctx, partd, "--nodes", fmt.Sprint(nodes), "--scheme", scheme, "--data", dir)
	if err != nil {
		return "", err
	}
	s3, qingStor := &api{show: d, name: "S3"}, &api{show: d, name: "QingStor"}
	d.apis = []*api{s3, qingStor}
	var lines []string
	for _, n := range d.cluster.Nodes {
		one, errOne := newS3Client(d.cluster, n)
		other, errOther := newQingStorClient(d.cluster, n)
		if err := errors.Join(errOne, errOther); err != nil {
			return "", err
		}
		s3.clients, qingStor.clients = append(s3.clients, one), append(qingStor.clients, other)
		lines = append(lines, fmt.Sprintf("%s  S3 %s  QingStor %s", n.Name, n.S3, n.Endpoint))
	}
	if len(lines) != nodes {
		return "", fmt.Errorf("%d nodes came up, expected %d", len(lines), nodes)
	}
	return strings.Join(lines, "\n"), nil
}

func (d *show) digest(_ context.Context, progress io.Writer) (_ string, err error) {
	d.sum, err = d.source.sum(progress)
	return hex.EncodeToString(d.sum[:]), err
}

// stopTwo stops any two nodes.
func (d *show) stopTwo(context.Context, io.Writer) (string, error) {
	victims := randv2.Perm(nodes)[:2]
	slices.Sort(victims)
	var names []string
	for _, i := range victims {
		if err := d.cluster.Stop(d.cluster.Nodes[i].Number); err != nil {
			return "", err
		}
		d.stopped[i] = true
		names = append(names, d.cluster.Nodes[i].Name)
	}
	return strings.Join(names, " and ") + " are gone", nil
}
