package console

import (
	"log/slog"
	"net/http/httptest"
	"testing"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/node/api/sts"
)

func TestZIPDirectoryIsLimitedAndComesFromTheBudget(t *testing.T) {
	t.Parallel()
	for budget, code := range map[int64]string{8 << 20: "SlowDown", 1 << 30: "TooManyFiles"} {
		h := &handler{Config: Config{Memory: shares.New(budget), Logger: slog.New(slog.DiscardHandler)}}
		job, err := h.newZIPJob(nil, httptest.NewRequest("POST", "/zip", nil), &sts.ConsoleSession{})
		if err != nil {
			t.Fatal(err)
		}
		before := h.Memory.Free()
		if _, err := job.entryName("a", false); err != nil || h.Memory.Free() >= before {
			t.Errorf("an entry took no memory: %v", err)
		}
		if err := job.omitIfRefused("b", job.keep(maxZIPIndex)); refusalOf(err).Code != code {
			t.Errorf("got %v, want %s", err, code)
		}
	}
}
