package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// synonyms are words that other tools or earlier releases use, each with the names that partctl has for the same thing.
var synonyms = []struct{ typed, names string }{
	{"ls ll", "list status"},
	{"add new make mk mb put", "create add put invite"},
	{"create join", "add put invite"},
	{"rm rb del remove delete destroy", "delete remove decommission replace abort unbind"},
	{"info stat get describe inspect show status", "show status inspect list"},
	{"edit update set", "set update put"},
	{"start", "run resume"},
	{"stop", "pause ok-to-stop"},
	{"disk disks store stores", "drive"},
	{"server servers host", "node"},
	{"svcacct accesskey", "key"},
	{"ilm", "lifecycle"},
	{"heal", "repair"},
	{"logs log", "events"},
}

const useS3Client = `To list, copy or delete objects, use the console or an S3 client, such as "aws s3" or "mc".`

// habits are commands of mc, aws and earlier releases that have no command of the same shape in partctl. A slash leads into a group.
var habits = []struct{ typed, command, note string }{
	{"ls list", "bucket list", useS3Client},
	{"rm delete remove", "bucket delete", useS3Client},
	{"mb", "bucket create", ""},
	{"rb", "bucket delete", ""},
	{"du", "bucket list", ""},
	{"stat", "object inspect", ""},
	{"info ping ready", "health", ""},
	{"join", "node invite", ""},
	{"undo", "object undelete", ""},
	{"cp mv cat get put sync mirror find s3 s3api", "", useS3Client},
	{"settings setting", "config list", `To show or change the settings of one machine, run "partd config" on it.`},
	{"raft", "registry transfer", ""},
	{"key/reseal", "key re-encrypt", ""},
	{"repair/hurry", "repair full-speed", ""},
	{"repair/yield", "repair low-priority", ""},
	{"member/unwish", "member reset", ""},
	{"member/leave", "member remove", ""},
	{"member/promote", "node promote", ""},
	{"member/demote", "node demote", ""},
	{"member/replace", "node replace", `It also rebuilds the data. To move only the vote, run "partctl node promote NEW" and ` +
		`"partctl member remove OLD".`},
}

const maxSuggestions = 4

// suggest returns lines of advice, each after a line break, for words that are not a command of group.
func suggest(group *cobra.Command, words []string) (advice string) {
	found, note := guess(group, words)
	var quoted []string
	for _, cmd := range found[:min(len(found), maxSuggestions)] {
		quoted = append(quoted, fmt.Sprintf("%q", cmd.CommandPath()))
	}
	if len(quoted) > 0 {
		advice = "\nDid you mean " + strings.Join(quoted, " or ") + "?"
	}
	if note != "" {
		advice += "\n" + note
	}
	return advice
}

// guess returns the commands that the words may stand for. It never runs them.
func guess(group *cobra.Command, words []string) (found []*cobra.Command, note string) {
	word := strings.ToLower(words[0])
	if !group.HasParent() && slices.Contains([]string{"admin", "s3"}, word) && len(words) > 1 { // mc admin user add, aws s3 ls
		return guess(group, words[1:])
	}
	path := strings.Join(append(strings.Fields(group.CommandPath())[1:], word), "/")
	for _, h := range habits {
		if listed(h.typed, path) {
			if found := descend(group.Root(), strings.Fields(h.command)); found.HasParent() {
				return []*cobra.Command{found}, h.note
			}
			return nil, h.note
		}
	}
	if group.Name() == "object" && listed("ls list rm delete cp get put", word) {
		return nil, useS3Client
	}
	if group.Name() == "backup" && strings.Contains(word, "/") { // a directory
		return []*cobra.Command{named(group, "create")}, ""
	}
	if sub := sameMeaning(group, word); sub != nil {
		return []*cobra.Command{descend(sub, words[1:])}, ""
	}
	found = inSubgroups(group, word) // partctl drain, for partctl node drain
	abbreviates := func(sub *cobra.Command) bool { return strings.HasPrefix(sub.Name(), word) }
	if len(found) == 0 && group.HasParent() && !slices.ContainsFunc(group.Commands(), abbreviates) {
		found = inSubgroups(group.Parent(), word) // a command of a neighboring group is no typo
	}
	if len(found) == 0 {
		for _, sub := range misspelled(group, word) {
			found = append(found, descend(sub, words[1:]))
		}
	}
	return found, ""
}

// inSubgroups returns the commands with a name in the groups directly below group.
func inSubgroups(group *cobra.Command, name string) (found []*cobra.Command) {
	for _, sub := range group.Commands() {
		if below := named(sub, name); below != nil {
			found = append(found, below)
		}
	}
	return found
}

// descend follows words down from cmd for as long as they stand for its commands.
func descend(cmd *cobra.Command, words []string) *cobra.Command {
	for _, word := range words {
		sub := sameMeaning(cmd, word)
		if sub == nil {
			break
		}
		cmd = sub
	}
	return cmd
}

// sameMeaning returns the command of group that has word as its name, its plural or a synonym.
func sameMeaning(group *cobra.Command, word string) *cobra.Command {
	names := []string{word, strings.TrimSuffix(word, "s")}
	for _, s := range synonyms {
		if listed(s.typed, word) {
			names = append(names, strings.Fields(s.names)...)
		}
	}
	for _, name := range names {
		if sub := named(group, name); sub != nil {
			return sub
		}
	}
	return nil
}

func named(group *cobra.Command, name string) *cobra.Command {
	for _, sub := range group.Commands() {
		if sub.Name() == name || sub.HasAlias(name) {
			return sub
		}
	}
	return nil
}

// misspelled returns the commands of group that start with word, or differ from it the least.
func misspelled(group *cobra.Command, word string) (found []*cobra.Command) {
	for edits := 1; word != "" && len(found) == 0 && edits <= min(2, len(word)/2+1); edits++ {
		group.SuggestionsMinimumDistance = edits
		for _, name := range group.SuggestionsFor(word) {
			found = append(found, named(group, name))
		}
	}
	return found
}

func listed(list, word string) bool { return slices.Contains(strings.Fields(list), word) }
