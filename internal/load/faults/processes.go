package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/load/faults/drive"
	"github.com/partstore/partstore/internal/load/lan"
	"github.com/partstore/partstore/internal/load/processes"
)

// Over returns the cluster of processes that the caller has started, and will end.
func Over(p *processes.Cluster) *Cluster {
	network, _ := p.Config().Network.(*lan.Network)
	c := &Cluster{AccessKeyID: p.AccessKeyID, SecretAccessKey: p.SecretAccessKey, AdminToken: p.AdminToken, driver: processDriver{p, network}}
	for i := 1; i <= p.Nodes(); i++ {
		c.Nodes = append(c.Nodes, Node{Name: fmt.Sprint("node", i), Endpoint: p.Endpoint(i), S3: p.S3(i), Admin: p.AdminURL(i)})
	}
	c.operator = newAPI(c.Nodes, c.AdminToken)
	return c
}

// processDriver implements driver for children of this program.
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

func (d processDriver) steps(f Fault, node int) (hurt, mend step) {
	onNode := func(do func(int) error) step { return func(context.Context) error { return do(node) } }
	onDrive := func(do func(string) error) step { return func(context.Context) error { return do(d.DataDir(node)) } }
	switch f.Do {
	case Kill:
		hurt, mend = onNode(d.Kill), onNode(d.Start)
	case Freeze:
		hurt, mend = onNode(d.freeze), onNode(d.thaw)
	case Cut:
		hurt, mend = d.cut(node)
	case Slow:
		hurt, mend = d.slow(node)
	case Fill:
		hurt, mend = onDrive(func(dir string) error { return drive.Fill(dir, f.percent()) }), onDrive(drive.Free)
	case Wipe:
		hurt, mend = onNode(d.Kill).then(onDrive(drive.Wipe)), onNode(d.Start)
	case Restart:
		hurt, mend = onNode(d.Stop), onNode(d.Start)
	case Upgrade:
		hurt, mend = onNode(d.Stop), func(context.Context) error {
			d.Use(node, cmp.Or(f.To, d.Config().Partd))
			return d.Start(node)
		}
	}
	return hurt, mend
}

func (d processDriver) cut(node int) (hurt, mend step) {
	var drops []*lan.Fault
	hurt = func(context.Context) error {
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
	return hurt, func(context.Context) (all error) {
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

func (d processDriver) slow(node int) (hurt, mend step) {
	var wg sync.WaitGroup
	var err error
	mended := make(chan struct{})
	stutter := func() {
		for err == nil {
			select {
			case <-mended:
				return
			case <-time.After(slowQuota):
			}
			err = d.freeze(node)
			time.Sleep(slowPeriod - slowQuota)
			err = errors.Join(err, d.thaw(node))
		}
	}
	return func(context.Context) error { wg.Go(stutter); return nil },
		func(context.Context) error { close(mended); wg.Wait(); return err }
}
