package s3

import (
	"context"
	"encoding/xml"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// This file has the operations on the retention and the legal hold of a version.

var (
	lockModes  = enum[metadata.LockMode]{metadata.Governance: "GOVERNANCE", metadata.Compliance: "COMPLIANCE"}
	legalHolds = enum[metadata.LegalHold]{metadata.HoldOn: "ON", metadata.HoldOff: "OFF"}
)

type retention struct {
	XMLName xml.Name `xml:"Retention"`
	Space   string   `xml:"xmlns,attr,omitempty"`
	Mode    string
	Until   string `xml:"RetainUntilDate"`
}

type legalHold struct {
	XMLName xml.Name `xml:"LegalHold"`
	Space   string   `xml:"xmlns,attr,omitempty"`
	Status  string
}

// parseRetention reads a mode and a date, and reports bad input with the given code. Two empty
// values are no retention.
func parseRetention(mode, until string, code signature.Code) (metadata.Retention, error) {
	if mode == "" && until == "" {
		return metadata.Retention{}, nil
	}
	m, known := lockModes.parse(mode)
	at, err := time.Parse(time.RFC3339, strings.TrimSpace(until))
	switch {
	case mode == "" || until == "":
		return metadata.Retention{}, object.Refuse(code, "A retention needs both a mode and a retain until date")
	case !known:
		return metadata.Retention{}, object.Refuse(code, "The retention mode must be GOVERNANCE or COMPLIANCE")
	case err != nil:
		return metadata.Retention{}, object.Refuse(code, "The retain until date must be in ISO 8601 format, such as 2030-01-31T00:00:00Z")
	}
	r := metadata.Retention{Mode: m, Until: at.UTC().Truncate(time.Millisecond)}
	if !r.Valid() {
		return metadata.Retention{}, object.Refuse(signature.InvalidArgument, "The retain until date must be in the future, and before the year 10000")
	}
	return r, nil
}

func parseLegalHold(status string, code signature.Code) (metadata.LegalHold, error) {
	hold, known := legalHolds.parse(status)
	if !known {
		return hold, object.Refuse(code, "The legal hold status must be ON or OFF")
	}
	return hold, nil
}

// sentLock is the result of reading a lock from the body.
type sentLock struct {
	metadata.Lock
	err error
}

// bodyLock returns the lock in the body of PutObjectRetention or PutObjectLegalHold. Policy
// conditions may ask for it first, and the body can be read only once.
func (c *call) bodyLock() (metadata.Lock, error) {
	if c.lock == nil {
		c.lock = &sentLock{}
		if c.route.params == "retention" {
			c.lock.Retention, c.lock.err = c.readRetention()
		} else {
			c.lock.Hold, c.lock.err = c.readLegalHold()
		}
	}
	return c.lock.Lock, c.lock.err
}

func (c *call) readRetention() (metadata.Retention, error) {
	var d retention
	if err := c.readLockXML(&d); err != nil {
		return metadata.Retention{}, err
	}
	return parseRetention(d.Mode, d.Until, errMalformedXML)
}

func (c *call) readLegalHold() (metadata.LegalHold, error) {
	var d legalHold
	if err := c.readLockXML(&d); err != nil {
		return 0, err
	}
	return parseLegalHold(d.Status, errMalformedXML)
}

// statLocked looks up a version in a bucket with object lock.
func (c *call) statLocked(ctx context.Context) (metadata.Object, error) {
	if err := c.requireLock(ctx); err != nil {
		return metadata.Object{}, err
	}
	return c.Objects.Stat(ctx, c.target())
}

func (c *call) getRetention(ctx context.Context) error {
	o, err := c.statLocked(ctx)
	if err != nil {
		return err
	}
	if o.Lock.Mode == 0 {
		return errNoSuchLock
	}
	c.tellVersion(o)
	return c.xml(retention{Space: namespace, Mode: lockModes[o.Lock.Mode], Until: xmlTime(o.Lock.Until)})
}

func (c *call) getLegalHold(ctx context.Context) error {
	o, err := c.statLocked(ctx)
	if err != nil {
		return err
	}
	if o.Lock.Hold == 0 {
		return errNoSuchLock
	}
	c.tellVersion(o)
	return c.xml(legalHold{Space: namespace, Status: legalHolds[o.Lock.Hold]})
}

// putRetention sets, extends or removes a retention. The registry decides whether it may change.
func (c *call) putRetention(ctx context.Context) error {
	return c.changeLock(ctx, func(l metadata.Lock) (metadata.Object, error) {
		return c.Objects.PutRetention(ctx, c.target(), l.Retention, c.bypasses())
	})
}

func (c *call) putLegalHold(ctx context.Context) error {
	return c.changeLock(ctx, func(l metadata.Lock) (metadata.Object, error) {
		return c.Objects.PutLegalHold(ctx, c.target(), l.Hold)
	})
}

// changeLock calls change with the lock in the body, and responds.
func (c *call) changeLock(ctx context.Context, change func(metadata.Lock) (metadata.Object, error)) error {
	lock, err := c.bodyLock()
	if err == nil {
		err = c.requireLock(ctx)
	}
	if err != nil {
		return err
	}
	o, err := change(lock)
	if err != nil {
		return err
	}
	c.tellVersion(o)
	return c.empty(http.StatusOK)
}
