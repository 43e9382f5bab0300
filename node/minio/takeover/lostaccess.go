package takeover

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/minio/minioiam"
	"github.com/partstore/partstore/node/peer/calls"
)

// addLostAccess lists the texts that are not listed yet.
func (a *accessState) addLostAccess(texts []string) {
	var all []string
	listed := map[string]bool{}
	for _, text := range slices.Concat(a.LostAccess, a.MoreLostAccess, texts) {
		if !listed[text] {
			listed[text] = true
			all = append(all, text)
		}
	}
	a.setLostAccess(all)
}

func (a *accessState) setLostAccess(all []string) {
	shown := min(len(all), maxNamed)
	a.LostAccess, a.MoreLostAccess = all[:shown], all[shown:]
}

// newLosses returns the texts of the losses that were never listed, and the next value of KnownLosses.
func (a *accessState) newLosses(losses []minioiam.Loss) (texts, known []string) {
	for _, loss := range losses {
		digest := fmt.Sprintf("%.8x", sha256.Sum256([]byte(loss.Text+loss.Cause)))
		if _, listed := slices.BinarySearch(a.KnownLosses, digest); !listed {
			texts = append(texts, loss.Text)
		}
		known = append(known, digest)
	}
	slices.Sort(known)
	return texts, known
}

func (t *Takeover) logLostAccess(texts []string) {
	for _, text := range texts {
		t.log.Warn(`access is lost; restore it if you need it, then run "partctl migrate acknowledge"`, "what", text)
	}
}

// AcknowledgeLostAccess clears the list of lost access if it has the digest.
func (t *Takeover) AcknowledgeLostAccess(digest string) error {
	if !t.Started() {
		return calls.ErrStarting
	}
	var refused error
	err := t.update(func(s *state) {
		if admin.NewAcknowledgement(s.LostAccess).Digest != digest {
			refused = fmt.Errorf(`%w: the list of lost access has changed; read it again with "partctl migrate volume"`, admin.ErrRefused)
			return
		}
		s.setLostAccess(s.MoreLostAccess)
	})
	return cmp.Or(err, refused)
}
