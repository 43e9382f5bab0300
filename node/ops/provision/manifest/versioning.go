package manifest

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/units"
)

// Retention is the default retention of a bucket. The zero value means none.
type Retention struct {
	Compliance  bool // otherwise governance
	Days, Years int
}

// versioning reads a boolean, or one of the words of the S3 API.
func (v value) versioning() bool {
	text := v.text()
	if strings.EqualFold(text, "suspended") {
		return false
	}
	enabled, err := units.ParseBool(text)
	if err != nil && text != "" {
		v.fail("expected true, false, enabled or suspended")
	}
	return enabled
}

func (v value) retention() (r Retention) {
	if v.node.Kind != yaml.MappingNode {
		return v.shortRetention(v.text())
	}
	if pair := v.node.Content; len(pair) == 2 && retentionMode.MatchString(pair[0].Value) { // {governance: 30d}
		return v.shortRetention(pair[0].Value + ":" + pair[1].Value)
	}
	given := v.read(fields{
		"mode":  into(&r.Compliance, value.compliance),
		"days":  into(&r.Days, value.positive),
		"years": into(&r.Years, value.positive),
	})
	v.require(given, "mode")
	if v.exclude(given, "days", "years"); !given["days"] && !given["years"] {
		v.fail("days or years is required")
	}
	return r
}

var retentionMode = regexp.MustCompile(`^(?i)(governance|compliance)[: ]*`)

// shortRetention reads none, or a text such as governance:30d.
func (v value) shortRetention(text string) (r Retention) {
	if text == "" || isNone(text) {
		return r
	}
	if m := retentionMode.FindStringSubmatch(text); m != nil {
		r.Compliance = strings.EqualFold(m[1], "compliance")
		r.Days, r.Years = units.ParseCalendar(text[len(m[0]):])
	}
	if r.Days == 0 && r.Years == 0 {
		v.fail("expected none, or a mode and a period, such as governance:30d or compliance:1y")
	}
	return r
}

func (v value) compliance() bool {
	mode := strings.ToLower(v.text())
	if mode != "" && mode != "governance" && mode != "compliance" {
		v.fail("expected governance or compliance")
	}
	return mode == "compliance"
}

func (v value) positive() int {
	text := v.text()
	n, err := units.ParseInt[int32](text)
	if text != "" && (err != nil || n < 1) {
		v.fail("expected a whole number above zero")
	}
	return int(n)
}

// checkLock refuses fields of a bucket that contradict each other.
func (v value) checkLock(b Bucket) {
	locked := b.ObjectLock != nil && *b.ObjectLock
	if locked && b.Versioning != nil && !*b.Versioning {
		v.fail("object_lock needs versioning; set versioning to true, or remove it")
	}
	if !locked && b.DefaultRetention != nil && *b.DefaultRetention != (Retention{}) {
		v.fail("default_retention needs object_lock: true")
	}
}
