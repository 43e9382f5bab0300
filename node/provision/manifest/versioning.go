package manifest

import (
	"strconv"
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
	if enabled := strings.EqualFold(text, "enabled"); enabled || strings.EqualFold(text, "suspended") {
		return enabled
	}
	enabled, err := units.ParseBool(text)
	if err != nil && text != "" {
		v.fail("expected true, false, enabled or suspended")
	}
	return enabled
}

func (v value) retention() (r Retention) {
	if v.node.Kind != yaml.MappingNode {
		if !strings.EqualFold(v.node.Value, "none") {
			v.fail("expected none, or a mode and a period, such as {mode: governance, days: 30}")
		}
		return r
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

func (v value) compliance() bool {
	mode := strings.ToLower(v.text())
	if mode != "" && mode != "governance" && mode != "compliance" {
		v.fail("expected governance or compliance")
	}
	return mode == "compliance"
}

func (v value) positive() int {
	text := v.text()
	n, err := strconv.ParseUint(text, 10, 31)
	if text != "" && (err != nil || n == 0) {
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
