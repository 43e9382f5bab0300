package clusterconfig

import (
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata"
)

// draft is the next revision of the settings, with an event for each difference from the current one.
type draft struct {
	base, next metadata.ClusterSettings
	author     string
	events     []string
}

func newDraft(base metadata.ClusterSettings, author string) *draft {
	next := metadata.ClusterSettings{Revision: base.Revision + 1, Values: map[string]string{}, Unset: slices.Clone(base.Unset)}
	maps.Copy(next.Values, base.Values)
	return &draft{base: base, next: next, author: author}
}

// set stores a value. The verb begins its event.
func (d *draft) set(verb, key, value string) {
	if d.next.Values[key] == value {
		return
	}
	d.next.Values[key] = value
	d.next.Unset = slices.DeleteFunc(d.next.Unset, func(unset string) bool { return unset == key })
	d.note(verb, key, fmt.Sprintf(" value=%.300q", value))
}

func (d *draft) unset(key string) {
	if slices.Contains(d.next.Unset, key) {
		return
	}
	delete(d.next.Values, key)
	d.next.Unset = append(d.next.Unset, key)
	d.note("unset", key, "")
}

// note adds an event in the form of an audit record. Values are cut, so that the author fits.
func (d *draft) note(verb, key, details string) {
	if was, ok := d.base.Values[key]; ok {
		details += fmt.Sprintf(" was=%.300q", was)
	}
	d.events = append(d.events, fmt.Sprintf("%s cluster setting %s%s (%s)", verb, key, details, d.author))
}
