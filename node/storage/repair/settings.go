package repair

import "github.com/partstore/partstore/internal/tunable"

// These methods return the settings that apply: the live one if the configuration has it, and otherwise the fixed one.

func (c *CollectorConfig) grace() tunable.Duration    { return c.LiveGrace.Or(c.Grace) }
func (c *CollectorConfig) interval() tunable.Duration { return c.LiveInterval.Or(c.Interval) }
func (c *HealerConfig) grace() tunable.Duration       { return c.LiveGrace.Or(c.Grace) }
func (c *HealerConfig) interval() tunable.Duration    { return c.LiveInterval.Or(c.Interval) }
func (c *OrphansConfig) interval() tunable.Duration   { return c.LiveInterval.Or(c.Interval) }
func (c *WalkerConfig) interval() tunable.Duration    { return c.LiveInterval.Or(c.Interval) }
