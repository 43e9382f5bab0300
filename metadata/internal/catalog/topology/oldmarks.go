package topology

import (
	"errors"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Below cluster version 12, three kinds of state have no fields of their own. They are marks in other fields, which this file
// writes and reads. Raising the version converts them. See docs/design/formats.md.

const (
	// replacedMark begins the reason of a replaced drive. The ID of the successor follows, and optionally a colon and more text.
	replacedMark = "replaced by drive "
	// removalMark begins the reason of a drive that is being removed.
	removalMark = "removal by partctl drive remove"
	// restartMark is the fraction of a second at which the maintenance of a rolling restart ends.
	restartMark = 707_707 * time.Microsecond
)

func (m *Machine) usesMarks() bool { return m.Meta.Version() < txn.Version12 }

// Describe returns the reason for a drive's retirement, followed by the operator's text.
func (r Retirement) Describe(text string) string {
	reason := removalMark
	if !r.Successor.IsZero() {
		reason = replacedMark + r.Successor.String()
	}
	if text == "" {
		return reason
	}
	return reason + ": " + text
}

// retirementIn reads the mark in a reason.
func retirementIn(reason string) Retirement {
	head, _, _ := strings.Cut(reason, ":")
	name, replaced := strings.CutPrefix(head, replacedMark)
	if successor, err := layout.ParseDriveID(name); replaced && err == nil {
		return Retirement{Retires: true, Successor: successor}
	}
	return Retirement{Retires: head == removalMark}
}

// markedReason returns a reason with the mark of the drive's retirement. It quotes a text that release 0.7 would take for a mark.
func (d DriveState) markedReason() string {
	switch {
	case d.Retires && retirementIn(d.Reason) != d.Retirement:
		return d.Describe(d.Reason)
	case !d.Retires && (strings.HasPrefix(d.Reason, replacedMark) || strings.HasPrefix(d.Reason, removalMark)):
		return `"` + d.Reason + `"`
	}
	return d.Reason
}

func hasRestartMark(until time.Time) bool { return time.Duration(until.Nanosecond()) == restartMark }

// markedEnd returns an end of the maintenance that has the mark if, and only if, it belongs to a restart.
func (x Maintenance) markedEnd() time.Time {
	switch {
	case x.Restart:
		return x.Until.Truncate(time.Second).Add(restartMark)
	case hasRestartMark(x.Until):
		return x.Until.Add(time.Microsecond)
	}
	return x.Until
}

// markedSubject reads the subject from the start of an event's reason.
func (e Event) markedSubject() (subject string) {
	switch e.Kind {
	case EventFindingBegins, EventFindingEnds, EventDriveMissing:
		subject, _, _ = strings.Cut(e.Reason, ": ")
	case EventQuota:
		if end := strings.LastIndex(e.Reason, " uses "); end > 0 {
			subject = e.Reason[:end]
		}
	}
	return subject
}

// readMarks fills in the fields of the loaded rows.
func (m *Machine) readMarks() {
	for id, d := range m.DriveStates {
		d.Retirement = retirementIn(d.Reason)
		m.DriveStates[id] = d
	}
	for id, member := range m.Members {
		member.Restarts = hasRestartMark(member.MaintenanceUntil)
		m.Members[id] = member
	}
}

// ConvertMarks stores the fields that the marks stand for. Call it when the cluster has just reached version 12.
func (m *Machine) ConvertMarks() error {
	events, _, err := LastEvents(m.Batch, MaxEvents)
	for _, e := range events {
		if e.Subject = e.markedSubject(); e.Subject != "" {
			err = errors.Join(err, m.putEvent(e))
		}
	}
	for _, d := range m.DriveStates {
		if d.Retires {
			err = errors.Join(err, m.putDriveState(d))
		}
	}
	for _, member := range m.Members {
		if member.Restarts {
			err = errors.Join(err, m.putMember(member))
		}
	}
	return err
}
