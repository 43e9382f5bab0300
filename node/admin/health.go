package admin

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// Assess computes the health and its reasons, worst first, from the other fields of s. An offline node or drive is
// reported through its slots. It gets its own reason only if it has no slots, or if bringing it back is not enough.
func (s *Status) Assess() {
	s.Health, s.Reasons = HealthOK, []Reason{}
	for _, f := range findings {
		message := f.found(s)
		if message == "" {
			continue
		}
		if s.Health == HealthOK {
			s.Health = f.health
		}
		r := Reason{Code: f.code, Message: message, Severity: f.severity, Risk: f.risk}
		if f.nodes != nil {
			r.Nodes = f.nodes(s)
		}
		s.advise(&r, f, s.LongOffline)
		s.Reasons = append(s.Reasons, r)
	}
	s.Causes = s.findCauses()
	s.shareAdvice(s.LongOffline)
}

// Survived describes the failures that would lose no data.
//
// Deprecated: use FaultTolerance, which gives numbers.
func (s *Status) Survived() string {
	switch s.Survives {
	case "":
		return "-" // an earlier release responded
	case "nothing":
		return "no failure"
	}
	return "the loss of any " + s.Survives + when(s.registryOnOneDrive(), " except the one that holds the registry")
}

var link = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)

// plain removes the Markdown links from a text of the manual.
func plain(markdown string) string {
	return strings.ReplaceAll(link.ReplaceAllString(markdown, "$1"), "`", "")
}

func (s *Status) otherSetting() string {
	if s.Setting == nil {
		return ""
	}
	return fmt.Sprintf("%s has the setting scheme: %s, which only applies to new clusters; this cluster uses %s. To change it, run: partctl scheme set %s",
		s.Node.Name, s.Setting, s.Scheme, s.Setting)
}

// LittleRoom reports whether the free space of a registry, as in Status.Room, is "low" or "none".
func LittleRoom(level string) bool { return level == "low" || level == "none" }

// registryFull reports whether the leader refuses what adds to the registry.
func (s *Status) registryFull() bool {
	return s.TightVoters > 0 && len(s.Voters)-s.TightVoters <= len(s.Voters)/2
}

func (d *Digest) differs() string {
	if d == nil || len(d.Other) == 0 {
		return ""
	}
	return fmt.Sprintf("the registry of %d of %d nodes differs from this node's at index %d: %s", len(d.Other), d.Asked, d.Index, names(d.Other))
}

func (c StoreCounts) full() string {
	return fmt.Sprintf("%d of %d drives full", c.Full, c.Total-c.Retired)
}

func wrongClocks(clocks []WrongClock) string {
	var all []string
	for _, c := range clocks {
		ahead, way := time.Duration(c.AheadSeconds*float64(time.Second)).Round(time.Second), "ahead"
		if ahead < 0 {
			ahead, way = -ahead, "behind"
		}
		all = append(all, fmt.Sprintf("%s %s %s", c.Name, ahead, way))
	}
	return "clocks differ from the majority: " + strings.Join(all, ", ")
}

func names(nodes []NodeRef) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return strings.Join(all, " ")
}

func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// Add counts the stores of one node.
func (c *StoreCounts) Add(stores []Store) {
	for _, s := range stores {
		c.Total++
		if !s.Retired() {
			c.CapacityBytes += s.CapacityBytes
		}
		if s.Chunks > MaxDriveChunks {
			c.TooManyChunks++
		}
		if s.Duty == "out" || s.Duty == "dead" {
			c.Waiting += s.Slots
		}
		switch {
		case s.Retired():
			c.Retired++
		case s.State == StoreUp:
			c.Up++
			c.FreeBytes += max(s.FreeBytes, 0)
			switch taken := s.percentTaken(); {
			case s.Full:
				c.Full++
			case taken >= 90:
				c.Over90++
			case taken >= 80:
				c.Over80++
			}
		case s.State == StoreFenced:
			c.Fenced++
		default:
			c.Down++
			if s.Fault != "" { // only a node that runs says so
				c.Missing++
			}
		}
	}
}
