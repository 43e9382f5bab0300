package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"unicode"

	"github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/test/testtier"
)

// What a server answers is shown to people, and does nothing else to them.
func TestNothingThatAServerSaysIsObeyed(t *testing.T) {
	testtier.Gate(t)
	for aim, text := range hostile.Texts {
		for _, status := range []int{http.StatusBadRequest, http.StatusNotFound, http.StatusServiceUnavailable} {
			for _, form := range []string{"table", "json"} {
				t.Run(fmt.Sprintf("%s, %d, %s", aim, status, form), func(t *testing.T) {
					f := &fakeServer{}
					f.faults.Store(1)
					f.fault = func(w http.ResponseWriter, r *http.Request) bool {
						if !r.URL.Query().Has("part_number") || f.faults.Add(-1) < 0 {
							return false
						}
						if !strings.ContainsFunc(text, unicode.IsControl) { // else Go takes it for no answer
							w.Header().Set("X-Qs-Request-Id", text)
						}
						w.WriteHeader(status)
						json.NewEncoder(w).Encode(map[string]string{"code": text, "message": text})
						return true
					}
					var stdout, stderr bytes.Buffer
					run(t.Context(), []string{
						"--endpoint", startFake(t, f), "--access-key-id", "ID", "--secret-access-key", "secret",
						"--workload", "put", "--ops", "3", "--clients", "1", "--part-size", "10", "-o", form,
					}, &stdout, &stderr, func(string) string { return "" })
					if err := errors.Join(hostile.Harm(stdout.String()), hostile.Harm(stderr.String())); err != nil {
						t.Error(err)
					}
					if form == "json" && stdout.Len() > 0 && !json.Valid(stdout.Bytes()) {
						t.Errorf("no JSON: %s", stdout.String())
					}
					if said := stdout.String() + stderr.String(); !strings.Contains(said, fmt.Sprint(status)) && status != http.StatusNotFound {
						t.Errorf("the answer is nowhere in %s", said)
					}
				})
			}
		}
	}
}
