package main

import (
	"strings"
	"testing"
)

func TestMisplacedSecretsAndEndlessFiles(t *testing.T) {
	const secret = "Zk3q9XwT_b7Lm2Rv"
	for line, want := range map[string]string{
		"-" + secret:              "(hidden)",
		"--clients -" + secret:    "(hidden)",
		secret:                    "(hidden)",
		"cmp /dev/zero /dev/zero": "limit of 32 MiB",

		"--start 1 --workload /dev/zero": "limit of 4 MiB",
		"--start 1 --faults /dev/zero":   "limit of 4 MiB",
	} {
		var out strings.Builder
		status := run(t.Context(), strings.Fields(line), &out, &out, func(string) string { return "" })
		if status == 0 || !strings.Contains(out.String(), want) || strings.Contains(out.String(), secret[2:]) {
			t.Errorf("%s: exit status %d: %s", line, status, &out)
		}
	}
}
