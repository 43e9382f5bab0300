package main

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// greeter tells whoever started a node for the first time how to go on.
type greeter struct {
	out       io.Writer
	journal   bool   // out is the journal of systemd, which starts the node
	terminal  bool   // out is a terminal
	container string // that the node is in, by its host name; "" for a machine

	consoleURL string   // the setting console_url
	flags      []string // with which "partd serve" starts the node again
	user       string   // who must run that command, if not whoever started the node
}

func newGreeter(out io.Writer, environ []string) greeter {
	g := greeter{out: out, journal: slices.ContainsFunc(environ, isJournal), terminal: terminal.IsTerminal(os.Stdout)}
	if inImage() {
		g.container, _ = os.Hostname() // engines give it the ID, unless somebody says otherwise
	}
	return g
}

// showsSecrets reports whether the root secret and a join token would stay out of logs. A
// container engine also logs what a container prints on its terminal.
func (g greeter) showsSecrets() bool { return g.terminal && g.container == "" }

// imagePath is where the program is in the project's image, and nowhere else.
const imagePath = "/partd"

func inImage() bool {
	path, err := os.Executable()
	return err == nil && path == imagePath
}

// isJournal reports whether a variable of the environment says that systemd keeps what
// this process prints.
func isJournal(variable string) bool {
	stream, ok := strings.CutPrefix(variable, "JOURNAL_STREAM=")
	info, err := os.Stdout.Stat()
	if !ok || err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stream == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

func (g greeter) greet(about node.Greeting) error {
	text := g.joined(about)
	if about.Founded {
		text = g.founded(about)
	}
	_, err := io.WriteString(g.out, text)
	return err
}

func (g greeter) joined(about node.Greeting) string {
	text := fmt.Sprintf("\nNode %s has joined cluster %s.", about.Node, about.Cluster)
	if g.journal {
		return text + "\n"
	}
	as := ""
	if g.user != "" {
		as = " as user " + g.user
	}
	return fmt.Sprintf("%s From now on, start it%s with:\n\n  partd serve %s\n\n", text, as, terminal.Command(g.flags))
}

// startFlags returns the settings among the flags. It adds the settings file, or else the data
// directory, if that came from the environment.
func startFlags(flags *pflag.FlagSet, c node.Config) (words []string) {
	if c.SettingsFile != "" {
		words = []string{"--" + configFlag, c.SettingsFile}
	} else if !flags.Changed("data-dir") {
		words = []string{"--data-dir", c.DataDir}
	}
	flags.Visit(func(f *pflag.Flag) {
		switch {
		case f.Name == configFlag || f.Name == tokenFlag:
		case f.NoOptDefVal != "":
			words = append(words, "--"+f.Name+"="+f.Value.String())
		default:
			words = append(words, "--"+f.Name, f.Value.String())
		}
	})
	return words
}

// founded has lines to copy that work as they are.
func (g greeter) founded(about node.Greeting) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nCreated cluster %s in %s", about.Cluster, about.DataDir)
	if about.OneCopy {
		b.WriteString(". It has one drive, so a drive failure will lose data")
	}
	b.WriteString(".\n")
	if g.container != "" && (sameDrive(about.DataDir, "/") || datadir.OnAnonymousVolume(about.DataDir)) {
		b.WriteString("The data will be lost when this container is removed. To keep it, use a volume: -v data:/data.\n")
	}
	if about.Waits != nil {
		fmt.Fprintf(&b, "The node is not serving requests yet: %v.\n", about.Waits)
	}
	b.WriteString("\n")
	for _, l := range g.facts(about) {
		fmt.Fprintf(&b, "  %-11s %s\n", l[0], l[1])
	}
	b.WriteString("\nNext steps:\n\n")
	for _, command := range g.commands(about) {
		fmt.Fprintf(&b, "  %s\n", command)
	}
	if about.SecretAccessKey != "" && !g.showsSecrets() {
		fmt.Fprintf(&b, "\nTo show the root access key and its secret:\n\n  %s\n", g.keysCommand())
	}
	if about.Invite != nil && !g.showsSecrets() {
		fmt.Fprintf(&b, "\nTo add a machine, get a join command with a token:\n\n  %s node invite\n", g.partctl(about.Addrs.Admin))
	}
	b.WriteString("\n")
	return b.String()
}

func sameDrive(a, b string) bool {
	one, errOne := os.Stat(a)
	other, errOther := os.Stat(b)
	if errOne != nil || errOther != nil {
		return false
	}
	first, ok := one.Sys().(*syscall.Stat_t)
	second, okToo := other.Sys().(*syscall.Stat_t)
	return ok && okToo && first.Dev == second.Dev
}

func (g greeter) facts(about node.Greeting) (lines [][2]string) {
	if about.Addrs.S3 != "" {
		lines = append(lines, [2]string{"S3", g.url(about.Addrs.S3, about)})
	}
	lines = append(lines, [2]string{"QingStor", g.url(about.Addrs.Client, about)})
	if about.Addrs.Console != "" {
		lines = append(lines, [2]string{"console", cmp.Or(g.consoleURL, g.url(about.Addrs.Console, about))})
	}
	if about.Addrs.Website != "" {
		lines = append(lines, [2]string{"websites", g.url(about.Addrs.Website, about)})
	}
	if g.container == "" { // a container's operator port is its own, unless a setting opens it
		lines = append(lines, [2]string{"status page", g.url(about.Addrs.Admin, about)})
	}
	if about.AccessKeyID != "" {
		lines = append(lines, [2]string{"access key", about.AccessKeyID})
	}
	if about.SecretAccessKey != "" && g.showsSecrets() {
		lines = append(lines, [2]string{"secret", about.SecretAccessKey})
	}
	return append(lines, [2]string{"saved in", about.SecretsFile})
}

func (g greeter) commands(about node.Greeting) (commands []string) {
	id, secret := about.AccessKeyID, about.SecretAccessKey
	switch {
	case !g.showsSecrets() || id == "" || secret == "":
	case about.Addrs.S3 != "":
		commands = append(commands, fmt.Sprintf("AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s AWS_DEFAULT_REGION=us-east-1 aws --endpoint-url %s s3 mb s3://first-bucket",
			shellValue(id), shellValue(secret), g.url(about.Addrs.S3, about)))
	default:
		commands = append(commands, fmt.Sprintf("curl -X PUT '%s'", presign(http.MethodPut, g.url(about.Addrs.Client, about), "/first-bucket", id, secret)))
	}
	commands = append(commands, g.partctl(about.Addrs.Admin)+" status")
	if about.Invite != nil && g.showsSecrets() {
		commands = append(commands, fmt.Sprintf("partd join %s --token %s --data-dir %s", about.Invite.Address, about.Invite.Token, terminal.Word(about.DataDir)))
	}
	return commands
}

// url is where this machine reaches a listener of the node.
func (g greeter) url(listener string, about node.Greeting) string {
	bound, port, err := net.SplitHostPort(listener)
	if err != nil {
		return listener
	}
	host := about.Host
	if ip := net.ParseIP(bound); ip != nil && !ip.IsUnspecified() {
		host = bound
	} else if g.container == "" {
		host = "127.0.0.1"
	}
	if about.Certificate != nil {
		return "https://" + net.JoinHostPort(certified(host, about.Certificate.Names), port)
	}
	return "http://" + net.JoinHostPort(host, port)
}

// certified is host if a certificate with these names is good for it, or else a name that it is
// good for.
func certified(host string, names []string) string {
	i := slices.IndexFunc(names, func(name string) bool { return !strings.HasPrefix(name, "*") })
	if i < 0 || slices.Contains(names, host) {
		return host
	}
	return names[i]
}

// keysCommand is how this machine shows the root key.
func (g greeter) keysCommand() string {
	words := []string{"partd"}
	if g.container != "" {
		words = []string{"docker", "exec", g.container, imagePath}
	}
	return terminal.Command(slices.Concat(words, []string{"config", "keys"}, g.flags))
}

// partctl is how this machine asks the node.
func (g greeter) partctl(listener string) string {
	command := "partctl"
	if g.container != "" {
		command = "docker exec " + g.container + " /partctl"
	}
	if _, port, _ := net.SplitHostPort(listener); port != defaultAdminPort {
		command += " --admin http://" + listener
	}
	return command
}

// defaultAdminPort is the one at which partctl asks by itself.
const defaultAdminPort = "7073"
