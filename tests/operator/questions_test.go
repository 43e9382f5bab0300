package operator

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
)

var question = regexp.MustCompile("(?m)^\\| (.*\\?) \\| `(partctl .*)` \\| `(.*)` \\|$")

func (s *site) answersQuestions(t *testing.T) {
	table, err := os.ReadFile("testdata/questions.md")
	must(t, err)
	rows := question.FindAllStringSubmatch(string(table), -1)
	if all := strings.Count(string(table), "? |"); len(rows) != all || all == 0 {
		t.Fatalf("%d of the %d questions have a command and its output", len(rows), all)
	}
	ctx, stop := context.WithCancel(t.Context())
	var clients, asked sync.WaitGroup
	clients.Go(func() { s.keepBusy(ctx) })
	for _, row := range rows {
		command, form := row[2], regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(row[3]), "…", ".*"))
		asked.Go(func() {
			err := testwait.Poll(waitTimeout, func() error { // some answers take their time to become true
				if out := s.run(command); !form.MatchString(strings.Join(strings.Fields(out), " ")) {
					return fmt.Errorf("%s is to answer %q:\n%s", command, row[3], out)
				}
				return nil
			})
			if err != nil {
				t.Error(row[1], err)
			}
		})
	}
	asked.Wait()
	stop()
	clients.Wait()
}

// keepBusy writes, reads and is refused through other nodes than the one that operators ask.
func (s *site) keepBusy(ctx context.Context) {
	body := strings.Repeat("x", 64<<10)
	for i := 0; ctx.Err() == nil; i++ {
		s.client(3).PutObject(ctx, "photos", fmt.Sprint("new-", i), strings.NewReader(body), int64(len(body)))
		for _, key := range []string{"new-0", "dog.jpg"} {
			if r, err := s.client(2).GetObject(ctx, "photos", key, "bytes=0-9"); err == nil {
				r.Close()
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
}
