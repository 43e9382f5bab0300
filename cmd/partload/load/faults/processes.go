package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults/drive"
	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/cmd/partload/load/processes"
)

// Over returns a Cluster for processes that are already running. The caller must stop them.
func Over(p *processes.Cluster) *Cluster {
	network, _ := p.Config().Network.(*lan.Network)
	c := &Cluster{AccessKeyID: p.AccessKeyID, SecretAccessKey: p.SecretAccessKey, AdminToken: p.AdminToken, driver: processDriver{p, network}}
	for i := 1; i <= p.Nodes(); i++ {
		c.Nodes = append(c.Nodes, Node{Name: fmt.Sprint("node", i), Endpoint: p.Endpoint(i), S3: p.S3(i), Admin: p.AdminURL(i)})
	}
	c.operator = newAPI(c.Nodes, c.AdminToken)
	return c
}

// processDriver implements driver for child processes.
type processDriver struct {
	*processes.Cluster
	network *lan.Network // nil on loopback
}

func (d processDriver) can(_ context.Context, f Fault, node int) error {
	switch {
	case f.Do == Cut && d.network == nil:
		return errors.New("processes on loopback cannot be cut off")
	case f.Do == Fill:
		return drive.CanFill(d.DataDir(node))
	case f.Do == Upgrade && f.To != "":
		_, err := exec.LookPath(f.To)
		return err
	}
	return nil
}

func (d processDriver) steps(f Fault, node int) (inject, undo step) {
	onNode := func(do func(int) error) step { return func(context.Context) error { return do(node) } }
	onDrive := func(do func(string) error) step { return func(context.Context) error { return do(d.DataDir(node)) } }
	switch f.Do {
	case Kill:
		inject, undo = onNode(d.Kill), onNode(d.Start)
	case Freeze:
		inject, undo = onNode(d.freeze), onNode(d.thaw)
	case Cut:
		inject, undo = d.cut(node)
	case Slow:
		inject, undo = d.slow(node)
	case Fill:
		inject, undo = onDrive(func(dir string) error { return drive.Fill(dir, f.percent()) }), onDrive(drive.Free)
	case Wipe:
		inject, undo = onNode(d.Kill).then(onNode(d.wipe)), onNode(d.Start)
	case Restart:
		inject, undo = onNode(d.Stop), onNode(d.Start)
	case Upgrade:
		inject, undo = onNode(d.Stop), func(context.Context) error {
			d.Use(node, cmp.Or(f.To, d.Config().Partd))
			return d.Start(node)
		}
	}
	return inject, undo
}

func (d processDriver) wipe(node int) (err error) {
	for _, dir := range d.Config().DriveDirs(node) {
		err = errors.Join(err, drive.Wipe(dir))
	}
	return err
}

func (d processDriver) cut(node int) (inject, undo step) {
	var drops []*lan.Fault
	inject = func(context.Context) error {
		for other := 1; other <= d.Nodes(); other++ {
			if other == node {
				continue
			}
			for _, way := range [][2]int{{node, other}, {other, node}} {
				drop, err := d.network.Drop(way[0], way[1], 1)
				if err != nil {
					return err
				}
				drops = append(drops, drop)
			}
		}
		return nil
	}
	return inject, func(context.Context) (all error) {
		for _, drop := range drops {
			_, err := drop.Heal()
			all = errors.Join(all, err)
		}
		return all
	}
}

// A slow node runs for slowQuota in every slowPeriod.
const (
	slowPeriod = 200 * time.Millisecond
	slowQuota  = slowPeriod / 20
)

func (d processDriver) slow(node int) (inject, undo step) {
	var wg sync.WaitGroup
	var err error
	undone := make(chan struct{})
	stutter := func() {
		for err == nil {
			select {
			case <-undone:
				return
			case <-time.After(slowQuota):
			}
			err = d.freeze(node)
			time.Sleep(slowPeriod - slowQuota)
			err = errors.Join(err, d.thaw(node))
		}
	}
	return func(context.Context) error { wg.Go(stutter); return nil },
		func(context.Context) error { close(undone); wg.Wait(); return err }
}
