package health

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// Assess computes the health and its reasons, worst first, from the other fields of s. An offline node or drive is
// reported through its slots. It gets its own reason only if it has no slots, or if bringing it back is not enough.
func Assess(s *admin.Status) {
	s.Health, s.Reasons = admin.HealthOK, []admin.Reason{}
	for _, f := range findings {
		message := f.found(s)
		if message == "" {
			continue
		}
		if s.Health == admin.HealthOK {
			s.Health = f.health
		}
		r := admin.Reason{Code: f.code, Message: message, Severity: f.severity, Risk: f.risk}
		if f.nodes != nil {
			r.Nodes = f.nodes(s)
		}
		if f.ends != nil {
			r.Ends = f.ends(s)
		}
		advise(s, &r, f, s.LongOffline)
		if s.Reasons = append(s.Reasons, r); s.Removed { // all else that it knows is out of date
			break
		}
	}
	s.Causes = findCauses(s)
	shareAdvice(s, s.LongOffline)
	s.NeedsAttention = NeedsAttention(s)
}

// NeedsAttention reports whether the health is not ok, or there is a warning. A failed drive or node is one even after its data
// was rebuilt, until an operator has dealt with it.
func NeedsAttention(s *admin.Status) bool {
	return s.Health != admin.HealthOK || slices.ContainsFunc(s.Causes, func(c admin.Cause) bool {
		return c.Severity != admin.SeverityInfo || len(c.Steps) > 0 && (len(c.Drives) > 0 || !c.Node.ID.IsZero())
	})
}

// Headline returns the health for a reader. It is a bare "ok" only if nothing needs attention.
func Headline(s *admin.Status) string {
	return string(s.Health) + when(s.Health == admin.HealthOK && NeedsAttention(s), ", but needs attention")
}

var link = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)

// plain removes the Markdown links from a text of the manual.
func plain(markdown string) string {
	return strings.ReplaceAll(link.ReplaceAllString(markdown, "$1"), "`", "")
}

func otherSetting(s *admin.Status) string {
	if s.Setting == nil {
		return ""
	}
	return fmt.Sprintf("%s has the setting scheme: %s, which only applies to new clusters; this cluster uses %s. To change it, run: partctl scheme set %s",
		s.Node.Name, s.Setting, s.Scheme, s.Setting)
}

func digestDiffers(d *admin.Digest) string {
	if d == nil || len(d.Other) == 0 {
		return ""
	}
	return fmt.Sprintf("the registry of %d of %d nodes differs from this node's at index %d: %s", len(d.Other), d.Asked, d.Index, names(d.Other))
}

func driveCountsFull(c admin.StoreCounts) string {
	return fmt.Sprintf("%d of %d drives full", c.Full, c.Total-c.Retired)
}

func wrongClocks(clocks []admin.WrongClock) string {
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
