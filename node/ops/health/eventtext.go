package health

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// DescribeEvents sets the Text of each event. The nodes, which should include replaced ones, supply the names.
func DescribeEvents(events []admin.Event, nodes []admin.Node) {
	namesIn(events, nodes).describe(events)
}

func (n eventNames) describe(events []admin.Event) {
	for i, e := range events {
		events[i].Text = strings.TrimSuffix(n.sentence(e), ".") + "."
	}
}

// eventNames maps the IDs of nodes to their names, and those of drives to NODE:PATH.
type eventNames map[string]string

func namesIn(events []admin.Event, nodes []admin.Node) eventNames {
	lastDir := map[layout.DriveID]string{} // for drives that their nodes no longer report
	for _, e := range events {
		if e.Subject != "" && e.Kind == metadata.EventDriveMissing && e.Store != nil {
			lastDir[*e.Store] = e.Subject
		}
	}
	names := eventNames{}
	for _, n := range nodes {
		names[n.ID.String()] = n.Name
		for _, s := range n.Stores {
			names[s.ID.String()] = s.ID.String() + " on " + n.Name
			if dir := cmp.Or(s.Dir, lastDir[s.ID]); dir != "" {
				names[s.ID.String()] = n.Name + ":" + dir
			}
		}
	}
	return names
}

func (n eventNames) of(id string) string { return cmp.Or(n[id], id) }

var (
	eventWord  = regexp.MustCompile(`[\w-]+`)
	eventBytes = regexp.MustCompile(`\b\d{4,18} bytes`)
)

// readable replaces the IDs and byte counts in a text.
func (n eventNames) readable(text string) string {
	text = eventBytes.ReplaceAllStringFunc(text, func(match string) string {
		bytes, _ := strconv.ParseInt(strings.TrimSuffix(match, " bytes"), 10, 64) // the pattern admits only numbers that fit
		return units.FormatBytes(bytes)
	})
	return eventWord.ReplaceAllStringFunc(text, n.of)
}

func (n eventNames) sentence(e admin.Event) string {
	var node string
	if e.Node != nil {
		node = cmp.Or(e.Node.Name, e.Node.ID.String())
	}
	if e.Store != nil {
		return n.driveSentence(e, n.of(e.Store.String()))
	}
	head, rest, _ := strings.Cut(e.Reason, ": ")
	switch e.Kind {
	case metadata.EventFindingBegins:
		return "Health reported " + head + ": " + n.readable(rest)
	case metadata.EventFindingEnds:
		return "Health no longer reports " + head
	case metadata.EventSlotsMove:
		return n.moveSentence(e.Reason)
	case metadata.EventDriveMissing:
		return "Drive " + node + ":" + head + " cannot be used: " + rest
	case metadata.EventScheme:
		return "The scheme " + e.Reason
	case metadata.EventRepairChanged:
		return cmp.Or(repairSentences[e.Reason], "Healing was set to "+n.readable(e.Reason))
	case metadata.EventRegistryRebuilt:
		return "Node " + node + " rebuilt its damaged registry: " + e.Reason
	case metadata.EventSteppedDown:
		return "Node " + node + " stepped down as the leader: " + e.Reason
	}
	if change, ok := parseChange(e.Reason); ok {
		return change.sentence(n)
	}
	if node != "" {
		return "On " + node + ", " + e.Reason
	}
	return upperFirst(cmp.Or(e.Reason, e.Kind))
}

// moveSeries matches, for example, "rebalance, 1 new drive: 27 slots to DRIVE (27)". Releases before 0.7 wrote "new drives: 1".
var moveSeries = regexp.MustCompile(`^(.*?)(?:, new drives: (\d+))?: (.*)$`)

func (n eventNames) moveSentence(reason string) string {
	match := moveSeries.FindStringSubmatch(reason)
	if match == nil {
		return upperFirst(n.readable(reason))
	}
	why, slots := match[1], match[3]
	if drives, err := strconv.Atoi(match[2]); err == nil {
		why += ", " + words.Count(drives, "new drive")
	}
	return "Started to move " + n.readable(slots) + "; reason: " + why
}

var repairSentences = map[string]string{
	metadata.RepairPause.String():  "Healing was paused",
	metadata.RepairResume.String(): "Healing was resumed",
	metadata.RepairHurry.String():  "Healing was set to full speed",
	metadata.RepairYield.String():  "Healing was set to low priority",
}

func (n eventNames) driveSentence(e admin.Event, drive string) string {
	reason := n.readable(e.Reason)
	head, rest, hasRest := strings.Cut(reason, ": ")
	switch {
	case e.Kind == metadata.EventDriveState:
		rest = strings.Replace(rest, "replaced by drive "+drive, "replaced by a new drive at the same path", 1)
		return "Drive " + drive + " was marked " + head + when(rest != "", ": "+rest)
	case e.Kind == metadata.EventDriveMissing:
		_, why, _ := strings.Cut(e.Reason, ": ")
		return "Drive " + drive + when(!strings.HasPrefix(why, "is "), " went offline:") + " " + why
	case e.Kind == metadata.EventDriveFenced:
		return "Drive " + drive + " was fenced, and takes no writes: " + e.Reason
	case e.Kind == metadata.EventSlotsMove && hasRest:
		rest = strings.Replace(rest, " "+drive+" (", " the new drive at that path (", 1)
		return "Started to move data off " + drive + " (" + head + "): " + rest
	case e.Kind == metadata.EventSlotsWait:
		return "Data cannot move off " + drive + " (" + head + "): " + rest
	case e.Kind == metadata.EventRebuilt:
		return "Drive " + drive + " " + rebuiltCause.ReplaceAllString(reason, "$2 ($1)")
	case e.Kind == metadata.EventWidened:
		return "Drive " + drive + " " + reason
	}
	return "On drive " + drive + ", " + reason
}

// rebuiltCause matches, for example, "missing or damaged: rebuilt 3 chunks".
var rebuiltCause = regexp.MustCompile(`(\w[^:;]*): ([^;]+)`)

func upperFirst(text string) string {
	if text == "" || text[0] < 'a' || text[0] > 'z' {
		return text
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
