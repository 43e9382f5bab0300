package node

// isMissing reports whether the drive is not in its directory. A drive that comes back is unchecked
// before it counts as there, and stays missing if it has other files. Only one call runs at a time,
// in the drive's probe.
func (s *localStore) isMissing() bool {
	if s.Missing() != nil {
		s.wasMissing = true
		s.replaced.Store(nil)
		return true
	}
	if s.wasMissing {
		if err := s.SameFiles(); err != nil {
			s.replaced.Store(&err)
		} else {
			s.healer.Recheck()
		}
		s.wasMissing = false
	}
	return s.replaced.Load() != nil
}
