package cliflag

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// programs lists the commands that people may give to the wrong program. A slash leads to a command in a group that two programs
// have.
var programs = []struct{ name, commands string }{
	{"partd", "config config/check config/keys config/set config/unset dev doctor healthcheck inspect join mc recover repair " +
		"replace-drive serve server"},
	{"partctl", "apply backup bucket cluster config config/get config/list config/set config/unset doctor domain drive durability " +
		"events feed gc group health key kms lifecycle member migrate node object overview policy provider quota registry repair " +
		"role scheme scrub sim space status support target top trace upgrade upload user wait"},
	{"partload", "agent clean cmp mix report verify"},
}

// OtherProgram returns a line of advice, after a line break, if word is no command of group, but one of another program.
func OtherProgram(group *cobra.Command, word string) string {
	path := append(strings.Fields(group.CommandPath())[1:], word)
	for _, p := range programs {
		if p.name != group.Root().Name() && slices.Contains(strings.Fields(p.commands), strings.Join(path, "/")) {
			return fmt.Sprintf("\nThat is a command of %s: run %q.", p.name, p.name+" "+strings.Join(path, " "))
		}
	}
	return ""
}

// commandNames returns the names of the commands of all programs.
func commandNames() (names []string) {
	for _, p := range programs {
		names = append(names, strings.Fields(strings.ReplaceAll(p.commands, "/", " "))...)
	}
	return names
}
