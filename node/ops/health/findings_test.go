package health

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

var update = flag.Bool("update", false, "regenerate the health code reference and the alerts")

const codesFile = "../../../docs/reference/health-codes.md"

const codesIntro = `# Health codes

<!-- Generated from node/ops/health/findings.go by "make generate". Do not edit. -->

'partctl health', 'partctl status' and the console report each problem as a *finding* with one of the codes below.
Prometheus gets the same codes in the metric 'partstore_finding'; see [Alerts](alerts.md). If you have a symptom and no
code, start with [Troubleshooting](../guides/troubleshooting.md).

Findings about nodes and drives are listed under their *cause* ('causes' in JSON), with advice for its present state in
place of the general fixes below. In JSON, the 'commands' of a finding are those of 'partctl' that need no new drive; the
'steps' of its cause have all.

The worst finding sets the health of the cluster:

| Health | Meaning | Exit status |
|---|---|---|
| 'ok' | All requests are served. If there is a warning, the first line says that it needs attention, and --strict exits with 3. | 0 |
| 'degraded' | Data can be read and written, but something has failed or redundancy is reduced. | 3 |
| 'unavailable' | Some reads or writes fail. | 3 |

The severity tells you when to act: 'critical' now, 'warning' today, 'info' when convenient.

## Fault tolerance

Fault tolerance is how many more drives or nodes can fail at the same time without losing an acknowledged write,
whichever they are. '2 drives or 1 node' means any two drives, or all drives of any one node. 'none' means that one drive
failure can lose data.

The figure is that of the worst placement group or part. It also counts the registry: three voters tolerate one failure,
five tolerate two, and one node with a mirrored data directory tolerates one drive failure. Offline drives count as
already failed, as do voters that are offline or cannot write to disk, and a moving slot needs both its old and its new drive.
[Drives on one disk](../guides/drives.md#drives-that-share-a-disk)
count as one drive, and nodes on one host as one node. Uploads may be refused before the limit is reached. In JSON, the field is
'fault_tolerance'.

*Parts at risk* in 'partctl status' are those in placement groups with an offline or fenced drive. Parts are spread evenly,
so the share of groups is also the share of parts. Neither figure detects damaged chunks on a drive that is online. To
check the chunks of an object, run 'partctl object inspect'.

## Offline nodes

A node that is down and holds slots has no code of its own. It is named in 'group_degraded' or a worse finding, so that
it raises only one alert. 'health', 'status', 'node list', 'doctor' and the console show its last address, its drives
and when it was last seen. If all nodes stopped together, that time can be up to 5 minutes early.

Health first advises you to start the node or to wait. It lists destructive commands under *last resort* ('last_resort'
in JSON), and only when every offline node and drive has been offline, and the node you ask has been running, for
'out_grace'. 'partctl health --if-lost' lists them immediately. The command that replaces a drive also
appears as soon as an empty one is in its place.

## Codes
`

// sentence turns the text of a finding into a sentence.
func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] + "." }

// wrap breaks a paragraph into lines of about 120 columns, outside links and code.
func wrap(text, indent string) string {
	var b strings.Builder
	column := 0
	for _, word := range regexp.MustCompile(`(?:\[[^]]*\]|`+"`[^`]*`"+`|\S)+`).FindAllString(text, -1) {
		switch {
		case column == 0:
		case column+len(word) >= 120:
			b.WriteString("\n" + indent)
			column = len(indent)
		default:
			b.WriteByte(' ')
			column++
		}
		b.WriteString(word)
		column += len(word)
	}
	return b.String() + "\n"
}

// codesPage has one heading for each code. A code with several severities lists the worst first.
func codesPage() string {
	var b strings.Builder
	b.WriteString(strings.ReplaceAll(codesIntro, "'", "`"))
	code := ""
	for _, f := range slices.SortedStableFunc(slices.Values(findings), func(a, b finding) int { return strings.Compare(a.code, b.code) }) {
		if f.code != code {
			code = f.code
			fmt.Fprintf(&b, "\n### %s\n", code)
		}
		b.WriteString("\n" + wrap(fmt.Sprintf("**Health `%s`, severity %s.** %s", f.health, f.severity, sentence(f.means)), "") + "\n")
		b.WriteString(wrap("- Impact: "+f.risk+".", "  ") + wrap("- Fix: "+f.do+".", "  "))
		if f.alertAfter > 0 {
			fmt.Fprintf(&b, "- Alert: `%s`, after %d min.\n", f.alert(), int(f.alertAfter.Minutes()))
		}
	}
	return b.String()
}

func TestTheManualHasTheCodes(t *testing.T) {
	want := codesPage()
	if *update {
		if err := os.WriteFile(codesFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(codesFile); err != nil || string(got) != want {
		t.Errorf("%s is stale (%v); run make generate", codesFile, err)
	}
}

// One assessment reports each code once, with its worst severity, because alerts and events depend on that.
func TestEveryFindingSaysWhatToDo(t *testing.T) {
	rank := []admin.Health{admin.HealthUnavailable, admin.HealthDegraded, admin.HealthOK}
	for i, f := range findings {
		if f.code == "" || f.means == "" || f.risk == "" || f.do == "" || f.found == nil || f.severity == "" {
			t.Errorf("finding %d, %q, lacks something", i, f.code)
		}
		if i > 0 && slices.Index(rank, f.health) < slices.Index(rank, findings[i-1].health) {
			t.Errorf("%s is worse than what comes before it", f.code)
		}
		if strings.ContainsAny(plain(f.do), "[`") {
			t.Errorf("%s: %q is not plain", f.code, plain(f.do))
		}
	}
}
