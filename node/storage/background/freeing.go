package background

import (
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/repair"
)

// forecastCache keeps a forecast of the garbage queue, because a full cluster needs one for every refused upload.
type forecastCache struct {
	mu    sync.Mutex
	last  repair.Forecast
	until time.Time
}

// A forecast is kept for forecastCacheFactor times as long as it took, but not beyond maxForecastAge.
const (
	forecastCacheFactor = 20
	maxForecastAge      = time.Second
)

// Freeing returns how much space garbage collection is about to free. It reports the holds of this node, and of the
// given ones.
func (w *Work) Freeing(nodes []admin.Node) admin.Freeing {
	hold := w.cfg.Gate.KnownHold(nodes)
	view := w.cfg.View.Current()
	forecast := w.forecastGarbage(hold == nil && !allDrivesDelete(view))
	if forecast.Bytes == 0 {
		return admin.Freeing{}
	}
	var needed int64
	t, _ := w.cfg.Registry.LocalTopology()
	for _, s := range t.Stores {
		if view.Drives[s.ID].Alive {
			needed += drives.Hysteresis(s.CapacityBytes)
		}
	}
	f := admin.Freeing{Bytes: forecast.Bytes, FirstSeconds: forecast.First.Seconds(), LastSeconds: forecast.Last.Seconds(), Enough: forecast.Bytes > needed}
	if hold != nil {
		f.Hold = hold.Error()
	}
	return f
}

// FullMessage implements object.Config.FullMessage.
func (w *Work) FullMessage() string {
	switch f := w.Freeing(nil); {
	case !f.Enough:
		return ""
	case f.Hold != "":
		return "The drives are full, and the freeing of deleted data is on hold. Ask the operator to run partctl health."
	default:
		return fmt.Sprintf("The drives are full, but %s. Try again then.", f)
	}
}

func (w *Work) forecastGarbage(blocked bool) repair.Forecast {
	c := &w.forecast
	c.mu.Lock()
	defer c.mu.Unlock()
	// An empty forecast is cheap, and must not hide a delete that has just happened.
	if began := time.Now(); c.last.Bytes == 0 || !began.Before(c.until) {
		var err error
		if c.last, err = w.Garbage.Forecast(blocked); err != nil {
			w.cfg.Logger.Debug("cannot read the garbage queue", "err", err)
		}
		c.until = time.Now().Add(min(forecastCacheFactor*time.Since(began), maxForecastAge))
	}
	return c.last
}

// allDrivesDelete reports whether every drive that holds a slot can delete chunks.
func allDrivesDelete(view *layout.View) bool {
	for _, g := range view.Groups {
		for _, id := range g.Slots {
			if s := view.Drives[id]; !g.Ended && !id.IsZero() && !s.Writable && !s.Full {
				return false
			}
		}
	}
	return true
}
