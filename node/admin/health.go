package admin

// LittleRoom reports whether the free space of a registry, as in Status.Room, is "low" or "none".
func LittleRoom(level string) bool { return level == "low" || level == "none" }

// Add counts the stores of one node.
func (c *StoreCounts) Add(stores []Store) {
	for _, s := range stores {
		c.Total++
		if !s.Retired() {
			c.CapacityBytes += s.CapacityBytes
		}
		if s.Chunks > MaxDriveChunks {
			c.TooManyChunks++
		}
		if s.Duty == "out" || s.Duty == "dead" {
			c.Waiting += s.Slots
		}
		switch {
		case s.Retired():
			c.Retired++
		case s.State == StoreUp:
			c.Up++
			c.FreeBytes += max(s.FreeBytes, 0)
			switch taken := s.PercentTaken(); {
			case s.Full:
				c.Full++
			case taken >= 90:
				c.Over90++
			case taken >= 80:
				c.Over80++
			}
		case s.State == StoreFenced:
			c.Fenced++
		default:
			c.Down++
			if s.Fault != "" { // only a node that runs says so
				c.Missing++
			}
		}
	}
}
