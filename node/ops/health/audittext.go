package health

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// recordedChange is the reason of an audit event, which has the form `what name=value name="value" (actor)`.
type recordedChange struct {
	what   string
	params []changeParam
	actor  string
}

type changeParam struct{ name, value string }

const changeParamPattern = ` (\w+)=("(?:[^"\\]|\\.)*"|[^\s"]*)`

var (
	changeParams = regexp.MustCompile(changeParamPattern)
	changeRecord = regexp.MustCompile(`^([^="(]+)((?:` + changeParamPattern + `)*) \((.*, from .*)\)$`)
)

func parseChange(reason string) (recordedChange, bool) {
	match := changeRecord.FindStringSubmatch(reason)
	if match == nil {
		return recordedChange{}, false
	}
	c := recordedChange{what: match[1], actor: match[len(match)-1]}
	for _, param := range changeParams.FindAllStringSubmatch(match[2], -1) {
		c.params = append(c.params, changeParam{name: param[1], value: param[2]})
	}
	return c, true
}

// take removes a parameter, and returns its value without quotes.
func (c *recordedChange) take(name string) string {
	i := slices.IndexFunc(c.params, func(p changeParam) bool { return p.name == name })
	if i < 0 {
		return ""
	}
	value := c.params[i].value
	c.params = slices.Delete(c.params, i, i+1)
	if text, err := strconv.Unquote(value); err == nil {
		return text
	}
	return value
}

func (c *recordedChange) sentence(names eventNames) string {
	text := c.action(names)
	var details []string
	for _, p := range c.params {
		name := strings.ReplaceAll(p.name, "_", " ")
		switch {
		case p.value == "false":
		case p.name == "no_room" || p.name == "no_margin":
			details = append(details, "safety checks overridden")
		case p.value == "true":
			details = append(details, name)
		case p.name == "bytes_per_second":
			details = append(details, names.readable(p.value+" bytes per second"))
		case p.name == "store":
			details = append(details, "drive "+names.of(p.value))
		default:
			details = append(details, name+" "+names.of(p.value))
		}
	}
	return text + when(len(details) > 0, ": "+strings.Join(details, ", ")) + " (" + c.actor + ")"
}

// action says what was done, and takes the parameters that it mentions.
func (c *recordedChange) action(names eventNames) string {
	either := func(param, ifTrue, ifFalse string) string {
		if set, _ := strconv.ParseBool(c.take(param)); set {
			return ifTrue
		}
		return ifFalse
	}
	switch c.what {
	case "set drive state":
		return "Marked drive " + names.of(c.take("store")) + " " + c.take("duty")
	case "replace drive":
		return "Replaced drive " + names.of(c.take("store")) + " with a new drive at " + c.take("path")
	case "remove drive":
		return "Started to remove drive " + names.of(c.take("store"))
	case "add drive":
		return "Added drive " + names.of(c.take("node")) + ":" + c.take("path")
	case "change healing":
		return "Changed healing to " + c.take("verb")
	case "pause or resume re-encoding":
		return either("pause", "Paused", "Resumed") + " re-encoding"
	case "set upgrade":
		return either("hold", "Held", "Released") + " the upgrade"
	}
	verb, object, isPhrase := strings.Cut(c.what, " ")
	switch {
	case !isPhrase: // an operation of a client API
		return "A client called " + c.what
	case verb == "set" && slices.ContainsFunc(c.params, func(p changeParam) bool { return p.name == "disabled" }):
		return either("disabled", "Disabled ", "Enabled ") + object
	case strings.Contains(object, "and "):
		return "Asked to " + c.what
	}
	return upperFirst(cmp.Or(irregularVerbs[verb], strings.TrimSuffix(verb, "e")+"ed")) + " " + object
}

var irregularVerbs = map[string]string{
	"apply": "applied", "catch": "caught", "copy": "copied", "drop": "dropped", "forget": "forgot", "make": "made",
	"put": "saved", "readmit": "readmitted", "rebuild": "rebuilt", "reset": "reset", "run": "ran", "set": "set", "skip": "skipped",
	"take": "took", "transfer": "transferred", "unbind": "unbound", "unset": "unset",
}
