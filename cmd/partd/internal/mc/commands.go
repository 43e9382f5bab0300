package mc

import (
	"context"
	"math"
	"slices"
	"strings"
)

// action runs a command with its operands, after its flags were parsed.
type action func(ctx context.Context, operands []string) error

// command is one row of the command table.
type command struct {
	names    string // spellings, separated by commas; help shows the first
	usage    string
	min, max int                            // operands
	define   func(*session, flagSet) action // defines the command's flags
}

const many = math.MaxInt

var commands = []command{
	{"alias set,alias s,config host add,config host a", "ALIAS URL ACCESS_KEY SECRET [--api S3v4] [--path auto|on|off]", 2, 5, aliasSet},
	{"alias list,alias ls,config host list,config host ls", "[ALIAS]", 0, 1, aliasList},
	{"alias remove,alias rm,config host remove,config host rm", "ALIAS", 1, 1, aliasRemove},
	{"ready", "ALIAS", 0, many, ready},
	{"mb", "[-p] [--with-lock] [--with-versioning] [--region NAME] ALIAS/BUCKET[/PREFIX]...", 1, many, makeBucket},
	{"rb", "[--force] ALIAS/BUCKET[/PREFIX]...", 1, many, removeBucket},
	{"ls", "[-r] ALIAS[/BUCKET[/PREFIX]]...", 1, many, list},
	{"stat", "[-r] ALIAS[/BUCKET[/KEY]]...", 1, many, stat},
	{"cp", "[-r] [--attr 'NAME=VALUE;...'] [--tags 'KEY=VALUE&...'] [--storage-class CLASS] SOURCE... TARGET", 2, many, copyObjects},
	{"mirror", "[--overwrite] [--remove] [--exclude PATTERN]... [--attr 'NAME=VALUE;...'] [--storage-class CLASS] SOURCE TARGET", 2, 2, mirror},
	{"rm", "[-r --force] [--versions] ALIAS/BUCKET[/KEY]...", 1, many, remove},
	{"anonymous set,policy set", "download|upload|public|private|none ALIAS/BUCKET[/PREFIX]", 2, 2, anonymousSet},
	{"anonymous get,policy get", "ALIAS/BUCKET[/PREFIX]", 1, 1, anonymousGet},
	{"anonymous list,policy list", "ALIAS/BUCKET[/PREFIX]", 1, 1, anonymousList},
	{"anonymous set-json,policy set-json", "FILE ALIAS/BUCKET", 2, 2, anonymousSetJSON},
	{"anonymous get-json,policy get-json", "ALIAS/BUCKET", 1, 1, anonymousGetJSON},
	{"policy download", "ALIAS/BUCKET[/PREFIX]", 1, 1, anonymousSetTo("download")},
	{"policy upload", "ALIAS/BUCKET[/PREFIX]", 1, 1, anonymousSetTo("upload")},
	{"policy public,policy both", "ALIAS/BUCKET[/PREFIX]", 1, 1, anonymousSetTo("public")},
	{"policy none,policy private", "ALIAS/BUCKET[/PREFIX]", 1, 1, anonymousSetTo("none")},
	{"version enable", "ALIAS/BUCKET", 1, 1, versionEnable},
	{"version suspend", "ALIAS/BUCKET", 1, 1, versionSuspend},
	{"version info", "ALIAS/BUCKET", 1, 1, versionInfo},
	{"ilm rule add,ilm add", "[--expire-days N] [--expire-delete-marker] [--noncurrent-expire-days N] [--noncurrent-expire-newer N] " +
		"[--prefix PREFIX] [--tags 'KEY=VALUE&...'] [--size-gt SIZE] [--size-lt SIZE] ALIAS/BUCKET", 1, 1, lifecycleAdd},
	{"event add,events add", "[-p] [--event put,delete,get] [--prefix PREFIX] [--suffix SUFFIX] ALIAS/BUCKET ARN", 2, 2, eventAdd},
	{"admin user add", "ALIAS USER SECRET", 1, 3, userAdd},
	{"admin user list,admin user ls", "ALIAS", 1, 1, userList},
	{"admin user info", "ALIAS USER", 2, 2, userShow},
	{"admin user enable", "ALIAS USER", 2, 2, userSetStatus("enabled")},
	{"admin user disable", "ALIAS USER", 2, 2, userSetStatus("disabled")},
	{"admin user remove,admin user rm", "ALIAS USER", 2, 2, userRemove},
	{"admin group add", "ALIAS GROUP USER...", 3, many, groupAdd},
	{"admin group list,admin group ls", "ALIAS", 1, 1, groupList},
	{"admin group info", "ALIAS GROUP", 2, 2, groupShow},
	{"admin group enable", "ALIAS GROUP", 2, 2, groupSetStatus("enabled")},
	{"admin group disable", "ALIAS GROUP", 2, 2, groupSetStatus("disabled")},
	{"admin group remove,admin group rm", "ALIAS GROUP [USER...]", 2, many, groupRemove},
	{"admin policy create,admin policy add", "ALIAS POLICY FILE", 3, 3, policyCreate},
	{"admin policy list,admin policy ls", "ALIAS", 1, 1, policyList},
	{"admin policy info", "ALIAS POLICY", 2, 2, policyShow},
	{"admin policy remove,admin policy rm", "ALIAS POLICY", 2, 2, policyRemove},
	{"admin policy attach", "ALIAS POLICY... --user USER|--group GROUP", 2, many, attach.withFlags},
	{"admin policy detach", "ALIAS POLICY... --user USER|--group GROUP", 2, many, detach.withFlags},
	{"admin policy set", olderPolicyUsage, 3, 3, policySet},
	{"admin policy update", olderPolicyUsage, 3, 3, attach.withOperand},
	{"admin policy unset", olderPolicyUsage, 3, 3, detach.withOperand},
	{"admin accesskey create", "ALIAS [USER] [--access-key KEY] " + keyUsage, 1, 2, keyCreate},
	{"admin user svcacct add", "ALIAS USER [--access-key KEY] " + keyUsage, 2, 2, keyCreate},
	{"admin user svcacct list,admin user svcacct ls", "ALIAS USER", 2, 2, keyList},
	{"admin accesskey info,admin user svcacct info", "ALIAS KEY", 2, 2, keyShow},
	{"admin accesskey edit,admin user svcacct edit,admin user svcacct set", "ALIAS KEY " + keyUsage, 2, 2, keyEdit},
	{"admin accesskey enable,admin user svcacct enable", "ALIAS KEY", 2, 2, keySetStatus("on", "Enabled")},
	{"admin accesskey disable,admin user svcacct disable", "ALIAS KEY", 2, 2, keySetStatus("off", "Disabled")},
	{"admin accesskey remove,admin accesskey rm,admin user svcacct remove,admin user svcacct rm", "ALIAS KEY", 2, 2, keyRemove},
}

const (
	olderPolicyUsage = "ALIAS POLICY[,POLICY]... user=USER|group=GROUP"
	keyUsage         = "[--secret-key SECRET] [--policy FILE] [--name NAME] [--description TEXT] [--expiry DATE|--expiry-duration DURATION]"
)

// maxCommandWords is the length of the longest name of a command, including those of equivalents.
const maxCommandWords = 4

func (c *command) name() string {
	name, _, _ := strings.Cut(c.names, ",")
	return name
}

func (c *command) synopsis() string { return "mc " + c.name() + " " + c.usage }

// findCommand returns the command that the first words name, and the arguments without these words.
// If there is no such command, it returns the words.
func findCommand(global flagSet, args []string) (_ *command, words, rest []string) {
	for i := 0; i < len(args) && len(words) < maxCommandWords; i++ {
		if isFlag(args[i]) {
			rest = append(rest, args[i])
			ofAliasSet := args[i] == "--api" || args[i] == "--path" // scripts take these for global flags
			if (ofAliasSet || global.takesNext(args[i])) && i+1 < len(args) {
				i++
				rest = append(rest, args[i])
			}
			continue
		}
		words = append(words, args[i])
		for j, c := range commands {
			if slices.Contains(strings.Split(c.names, ","), strings.Join(words, " ")) {
				return &commands[j], words, append(rest, args[i+1:]...)
			}
		}
	}
	return nil, words, nil
}

// isGroup reports whether the name of a command begins with words.
func isGroup(words []string) bool {
	return len(words) == 0 || slices.ContainsFunc(commands, func(c command) bool {
		return strings.Contains(","+c.names, ","+strings.Join(words, " ")+" ")
	})
}

// usage lists the commands.
func usage() string {
	var b strings.Builder
	for _, c := range commands {
		b.WriteString("  " + c.synopsis() + "\n")
	}
	return b.String()
}
