package admin

import "github.com/partstore/partstore/internal/host/systemd"

// Installation says how a node is run, so that health can suggest commands that work there. The zero value is a
// plain process of root. Health assumes that all nodes are installed like the one that responds.
type Installation struct {
	Unit       string // the systemd service, if there is one
	Container  bool
	Compose    bool   // the container is a service with the node's name
	Kubernetes bool   // the container is in a pod with the node's name
	Namespace  string // of the pod, if known
	Owner      string // the node's account as an argument of chown; "" for root
}

func (in Installation) kubectl(words ...string) [][]string {
	if in.Namespace != "" {
		words = append(words, "-n", in.Namespace)
	}
	return commands(append([]string{"kubectl"}, words...)...)
}

// start says how to start a node that is not running.
func (in Installation) start(node string) Remedy {
	switch {
	case in.Kubernetes:
		return Remedy{Text: "Kubernetes restarts " + node + " automatically; if it does not come back, see why", Commands: in.kubectl("describe", "pod", node)}
	case in.Compose:
		return Remedy{Text: "start " + node + " from the directory of your Compose file", Commands: commands("docker", "compose", "start", node)}
	case in.Container:
		return Remedy{Text: "start the container of " + node + ", which you can find on its host", Commands: commands("docker", "ps", "--all")}
	case in.Unit != "":
		return Remedy{Text: "start the service on " + node, Commands: commands("systemctl", "start", in.Unit)}
	}
	return Remedy{Text: "start partd on " + node + " with its usual command"}
}

// readLog says how to read the log of a node.
func (in Installation) readLog(node string) Remedy {
	r := Remedy{Text: "if this lasts, read the log of " + node}
	switch {
	case in.Kubernetes:
		r.Commands = in.kubectl("logs", node)
	case in.Compose:
		r.Commands = commands("docker", "compose", "logs", node)
	case in.Unit != "":
		r.Commands = commands("journalctl", "-u", in.Unit, "-e")
	}
	return r
}

// remount says how to bring back a drive that is not at its path.
func (in Installation) remount(node, dir string) Remedy {
	switch {
	case in.Kubernetes:
		return Remedy{Text: "check the volume at " + dir + ", and restart the pod once it is available", Commands: in.kubectl("describe", "pod", node)}
	case in.Container:
		return Remedy{Text: "if the disk works, mount it again on the host, and restart the container of " + node}
	}
	return Remedy{Text: "if the disk works, mount it again at " + dir + "; " + node + " then uses it automatically"}
}

// supply asks for an empty drive.
func (in Installation) supply(node, dir string) string {
	switch {
	case in.Kubernetes:
		return "give the pod " + node + " an empty volume at " + dir
	case in.Container:
		return "recreate the container of " + node + " with an empty volume at " + dir + when(in.Owner != "", " that user "+in.Owner+" owns")
	}
	return "mount an empty drive at " + dir + " on " + node
}

// useDrive returns a command that uses the new drive in dir, after the one that lets the node write there.
func (in Installation) useDrive(dir string, command ...string) [][]string {
	if in.Container || in.Owner == "" {
		return commands(command...)
	}
	return [][]string{{"chown", in.Owner, dir}, command}
}

// packaged reports whether the commands of partd find the node's settings without flags.
func (in Installation) packaged() bool { return in.Unit == systemd.Unit }

// replaceDrive returns the commands that replace old with the empty drive in dir.
func (in Installation) replaceDrive(old nodeDrive, dir string) [][]string {
	if !in.packaged() {
		return in.useDrive(dir, "partctl", "drive", "replace", old.argument(), "--with", dir)
	}
	return commands("partd", "replace-drive", dir, "--old", old.argument()) // on another machine, --old is refused
}

// runOn ends the text for the commands of replaceDrive.
func (in Installation) runOn(old nodeDrive) string {
	return when(in.packaged(), "; run this as root on "+old.node.Name)
}

// addNode says how to add a node. `why` begins the sentence.
func (in Installation) addNode(why string) Remedy {
	switch {
	case in.Kubernetes:
		return Remedy{Text: why + "add a node by raising replicas in your Helm values"}
	case in.Compose:
		return Remedy{Text: why + "add a node to your Compose file, with its own name and volume"}
	}
	return Remedy{Text: why + "add a node", Commands: inviteNode(nil)}
}

// recreateDataDrive says how to get an empty drive inside a data directory, which a running node cannot do.
func (in Installation) recreateDataDrive(node, dataDir string) Remedy {
	const ifLost = "if its files are lost, "
	repair := []string{"partd", "repair", "--data-dir", dataDir, "--new-drive"}
	r := Remedy{Text: ifLost + "create an empty drive on " + node}
	switch {
	case in.Kubernetes:
		r.Text = ifLost + `follow "Replace a lost volume" in docs/guides/kubernetes.md`
	case in.Compose:
		run := append([]string{"docker", "compose", "run", "--rm", "--entrypoint", "/partd", node}, repair[1:]...)
		r.Commands = [][]string{{"docker", "compose", "stop", node}, run, {"docker", "compose", "start", node}}
	case in.Unit != "":
		r.Commands = [][]string{{"systemctl", "stop", in.Unit}, repair, {"systemctl", "start", in.Unit}}
	default:
		r.Text = ifLost + "stop " + node + ", run this " + when(in.Container, "in a container with its volumes") + when(!in.Container, "there") + ", and start it again"
		r.Commands = commands(repair...)
	}
	return r
}
