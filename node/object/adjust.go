package object

// adjustable is the part of Config that can change while a Service runs.
type adjustable struct {
	limits            Limits
	hosts             Hosts
	defaultEncryption bool
}

// Adjust replaces Limits, Hosts and DefaultEncryption of the Config. It is safe while requests run.
func (s *Service) Adjust(limits Limits, hosts Hosts, defaultEncryption bool) {
	was := s.inEffect().limits
	s.adjusted.Store(&adjustable{limits, hosts, defaultEncryption})
	if limits.OpenUploads != was.OpenUploads { // the cached counts stopped at the old limit
		s.uploads.forget()
	}
}

func (s *Service) inEffect() adjustable {
	if adjusted := s.adjusted.Load(); adjusted != nil {
		return *adjusted
	}
	return adjustable{s.cfg.Limits, s.cfg.Hosts, s.cfg.DefaultEncryption}
}
