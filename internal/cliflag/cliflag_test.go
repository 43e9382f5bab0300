package cliflag

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestExtendedFlags(t *testing.T) {
	root, sub := &cobra.Command{Use: "root"}, &cobra.Command{Use: "sub", Run: func(*cobra.Command, []string) {}}
	root.AddCommand(sub)
	token := root.PersistentFlags().String("token-file", "", "`path` of the token")
	wait := sub.Flags().Duration("wait", 0, "how long")
	reports := sub.Flags().StringArray("report", nil, "write this `file`")
	prefix := sub.Flags().String("prefix", "", "key `prefix`")
	Extend(root, "/home/u")
	root.SetArgs([]string{"sub", "--wait=7d", "--token-file=~/t", "--report=~/a", "--report=b", "--prefix=~/k"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	if *wait != 7*24*time.Hour || *token != "/home/u/t" || strings.Join(*reports, " ") != "/home/u/a b" || *prefix != "~/k" {
		t.Errorf("flags = %v, %q, %q, %q", *wait, *token, *reports, *prefix)
	}
	if help := sub.UsageString(); strings.Contains(help, "default") {
		t.Errorf("help shows empty defaults:\n%s", help)
	}
}

func TestExpandHome(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/old", 0o700); err != nil {
		t.Fatal(err)
	}
	if path, warning, err := ExpandHome("~/old", "/h"); path != "~/old" || warning == "" || err != nil {
		t.Errorf("an existing path = %q, %q, %v", path, warning, err)
	}
	if path, warning, err := ExpandHome("~/new", "/h"); path != "/h/new" || warning != "" || err != nil {
		t.Errorf("a new path = %q, %q, %v", path, warning, err)
	}
	for path, home := range map[string]string{"~/new": "", "~other/new": "/h"} {
		if got, _, err := ExpandHome(path, home); err == nil {
			t.Errorf("ExpandHome(%q, %q) = %q, want an error", path, home, got)
		}
	}
}

func TestFlagsTakeWhatHasOneMeaning(t *testing.T) {
	cmd := &cobra.Command{Use: "root", Run: func(*cobra.Command, []string) {}}
	f := cmd.Flags()
	keep, seed, pids := f.Int("keep", 0, ""), f.Uint64("seed", 0, ""), f.IntSlice("pid", nil, "")
	on, short, every, rate := f.Bool("on", false, ""), f.Bool("short", false, ""), f.Duration("every", 0, ""), f.Float64("rate", 0, "")
	args := strings.Fields("--keep 010 --seed 0x10 --pid 08,09 --on=enabled --short=T --every daily --rate 2%")
	if _, err := Execute(t.Context(), cmd, args, ""); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(*keep, *seed, *pids, *on, *short, *every, *rate), "10 16 [8 9] true true 24h0m0s 0.02"; got != want {
		t.Errorf("flags = %s, want %s", got, want)
	}
}
