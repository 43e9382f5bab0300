package objects

import (
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// maxUnrecordedDowntime is txn.MaxDowntime for a registry without a calendar, in which all shutdowns since its last upload add up.
const maxUnrecordedDowntime = 365 * 24 * time.Hour

// ReadCalendar returns the calendar of the rows, given the wall clock. A registry has none until its first command at cluster
// version 12. Its last part then stands in, if the date has jumped very far since that was uploaded.
func ReadCalendar(rows pebble.Reader, date time.Time) (txn.Calendar, error) {
	var meta txn.Meta
	if _, err := txn.GetRow(rows, txn.MetaKey(), meta.Code); err != nil || !meta.Calendar.Date.IsZero() {
		return meta.Calendar, err
	}
	return estimateCalendar(rows, &meta, date)
}

func estimateCalendar(rows pebble.Reader, meta *txn.Meta, date time.Time) (k txn.Calendar, err error) {
	it, err := rows.NewIter(&pebble.IterOptions{LowerBound: []byte{txn.RowPart}, UpperBound: []byte{txn.RowPart + 1}})
	if err != nil {
		return k, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if !it.Last() { // usually the newest part; an older one can only delay expiry
		return k, nil
	}
	var p Part
	if err := codec.Decode(it.Value(), p.Code); err != nil {
		return k, err
	}
	uploaded := txn.Calendar{Date: p.Modified, Time: p.Layout.Attempt.Began()}
	if txn.ValidDate(p.Modified) && date.Sub(uploaded.ExpiryDate(date, meta.Time)) > maxUnrecordedDowntime {
		return uploaded, nil
	}
	return k, nil
}

// StartCalendar gives a registry at cluster version 12 the calendar that ReadCalendar estimates, unless it has one.
func (m *Machine) StartCalendar() (err error) {
	if m.Meta.Version() >= txn.Version12 && m.Meta.Calendar.Date.IsZero() {
		m.Meta.Calendar, err = estimateCalendar(m.Batch, &m.Meta, m.Now)
	}
	return err
}
