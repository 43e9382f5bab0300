package object

import "context"

// adjustable is the part of Config that can change while a Service runs.
type adjustable struct {
	limits            Limits
	hosts             Hosts
	defaultEncryption bool
}

// Adjust replaces Limits, Hosts and DefaultEncryption of the Config. It is safe while requests run.
func (s *Service) Adjust(limits Limits, hosts Hosts, defaultEncryption bool) {
	s.adjusted.Store(&adjustable{limits, hosts, defaultEncryption})
}

// Limits returns the limits that are in effect.
func (s *Service) Limits() Limits { return s.inEffect().limits }

// ConfirmPlaintextWith makes each write call confirm before it stores new data unencrypted. confirm may call Adjust, and
// its error fails the write. Call ConfirmPlaintextWith before the first write.
func (s *Service) ConfirmPlaintextWith(confirm func(context.Context) error) {
	s.confirmPlaintext = confirm
}

// encryptsByDefault returns DefaultEncryption, for a write that is otherwise unencrypted.
func (s *Service) encryptsByDefault(ctx context.Context) (bool, error) {
	if s.confirmPlaintext != nil && !s.inEffect().defaultEncryption {
		if err := s.confirmPlaintext(ctx); err != nil {
			return false, err
		}
	}
	return s.inEffect().defaultEncryption, nil
}

func (s *Service) inEffect() adjustable {
	if adjusted := s.adjusted.Load(); adjusted != nil {
		return *adjusted
	}
	return adjustable{s.cfg.Limits, s.cfg.Hosts, s.cfg.DefaultEncryption}
}
