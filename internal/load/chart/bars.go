package chart

import (
	"encoding/xml"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Bars is horizontal bars in groups, with a mark for the spread of each. It is a file of its own.
type Bars struct {
	Title, Unit string
	Groups      []Group
}

// Group is bars under one heading.
type Group struct {
	Name string
	Bars []Bar
}

// Bar has its Name before it and its Label behind it.
type Bar struct {
	Name, Label        string
	Least, Value, Most float64
}

// Add puts a bar at the end of a group, which it makes if there is none.
func (c *Bars) Add(group string, b Bar) {
	i := slices.IndexFunc(c.Groups, func(g Group) bool { return g.Name == group })
	if i < 0 {
		i, c.Groups = len(c.Groups), append(c.Groups, Group{Name: group})
	}
	c.Groups[i].Bars = append(c.Groups[i].Bars, b)
}

// Measures of a chart, in pixels.
const (
	chartWidth = 760
	labelWidth = 230
	valueWidth = 70
	barHeight  = 14
	barStep    = 20
	groupGap   = 14
	titleSpace = 40
)

// chartStyle has colours for light and for dark pages; the ground is the page's.
const chartStyle = `
  text { font: 12px system-ui, sans-serif; fill: #24292f }
  .title { font-size: 15px; font-weight: 600 }
  .group { font-weight: 600 }
  .bar { fill: #2f6fb3 }
  .spread { stroke: #24292f; stroke-width: 1.5 }
  .grid { stroke: #8c959f; stroke-opacity: .35 }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    .bar { fill: #5aa2e8 }
    .spread { stroke: #e6edf3 }
  }
`

// SVG draws the chart.
func (c Bars) SVG() []byte {
	top := 0.0
	height := titleSpace
	for _, g := range c.Groups {
		height += groupGap + barStep + len(g.Bars)*barStep
		for _, b := range g.Bars {
			top = max(top, b.Most)
		}
	}
	height += barStep
	step := gridStep(top)
	top = step * math.Ceil(top/step)
	x := func(v float64) float64 { return labelWidth + v/top*(chartWidth-labelWidth-valueWidth) }

	var s strings.Builder
	fmt.Fprintf(&s, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d" role="img">`+"\n", chartWidth, height, chartWidth, height)
	fmt.Fprintf(&s, "<title>%s, %s</title>\n<style>%s</style>\n", escape(c.Title), escape(c.Unit), chartStyle)
	fmt.Fprintf(&s, `<text class="title" x="0" y="18">%s, %s</text>`+"\n", escape(c.Title), escape(c.Unit))
	for v := 0.0; v <= top; v += step {
		fmt.Fprintf(&s, `<line class="grid" x1="%.1f" x2="%.1f" y1="%d" y2="%d"/>`, x(v), x(v), titleSpace, height-barStep)
		fmt.Fprintf(&s, `<text x="%.1f" y="%d" text-anchor="middle">%g</text>`+"\n", x(v), height-5, v)
	}
	y := titleSpace
	for _, g := range c.Groups {
		y += groupGap
		fmt.Fprintf(&s, `<text class="group" x="0" y="%d">%s</text>`+"\n", y+11, escape(g.Name))
		y += barStep
		for _, b := range g.Bars {
			middle := y + barHeight/2
			fmt.Fprintf(&s, `<text x="%d" y="%d" text-anchor="end">%s</text>`, labelWidth-8, y+11, escape(b.Name))
			fmt.Fprintf(&s, `<rect class="bar" x="%d" y="%d" width="%.1f" height="%d" rx="2"/>`, labelWidth, y, x(b.Value)-labelWidth, barHeight)
			fmt.Fprintf(&s, `<line class="spread" x1="%.1f" x2="%.1f" y1="%d" y2="%d"/>`, x(b.Least), x(b.Most), middle, middle)
			fmt.Fprintf(&s, `<text x="%.1f" y="%d">%s</text>`+"\n", x(b.Most)+6, y+11, escape(b.Label))
			y += barStep
		}
	}
	s.WriteString("</svg>\n")
	return []byte(s.String())
}

// gridStep is a round number that makes three to eight lines up to top.
func gridStep(top float64) float64 {
	if top <= 0 {
		return 1
	}
	step := math.Pow(10, math.Floor(math.Log10(top)))
	switch {
	case top/step < 2:
		return step / 4
	case top/step < 5:
		return step / 2
	default:
		return step
	}
}

func escape(s string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(s)) // a Builder takes everything
	return b.String()
}
