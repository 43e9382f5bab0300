package takeover

import (
	"slices"
	"strconv"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestAnAcknowledgementCoversOnlyWhatWasShown(t *testing.T) {
	var all []string
	for i := range maxNamed + 2 {
		all = append(all, strconv.Itoa(i))
	}
	tk := &Takeover{cfg: Config{DataDir: t.TempDir()}}
	tk.started.Store(true)
	tk.state.addLostAccess(all)
	if err := tk.AcknowledgeLostAccess(admin.NewAcknowledgement(all[:maxNamed]).Digest); err != nil {
		t.Fatal(err)
	}
	if s, err := loadState(tk.cfg.DataDir); err != nil || !slices.Equal(s.LostAccess, all[maxNamed:]) {
		t.Errorf("left: %q, %v", s.LostAccess, err)
	}
}
