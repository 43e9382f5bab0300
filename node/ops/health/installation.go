package health

import (
	"github.com/partstore/partstore/internal/host/systemd"
	"github.com/partstore/partstore/node/admin"
)

func kubectl(in admin.Installation, words ...string) [][]string {
	if in.Namespace != "" {
		words = append(words, "-n", in.Namespace)
	}
	return commands(append([]string{"kubectl"}, words...)...)
}

// howToStart says how to start a node that is not running.
func howToStart(in admin.Installation, node string) admin.Remedy {
	switch {
	case in.Kubernetes:
		return admin.Remedy{Text: "Kubernetes restarts " + node + " automatically; if it does not come back, see why", Commands: kubectl(in, "describe", "pod", node)}
	case in.Compose:
		return admin.Remedy{Text: "start " + node + " from the directory of your Compose file", Commands: commands("docker", "compose", "start", node)}
	case in.Container:
		return admin.Remedy{Text: "start the container of " + node + ", which you can find on its host", Commands: commands("docker", "ps", "--all")}
	case in.Unit != "":
		return admin.Remedy{Text: "start the service on " + node, Commands: commands("systemctl", "start", in.Unit)}
	}
	return admin.Remedy{Text: "start partd on " + node + " with its usual command"}
}

// howToReadLog says how to read the log of a node.
func howToReadLog(in admin.Installation, node string) admin.Remedy {
	r := admin.Remedy{Text: "if this lasts, read the log of " + node}
	switch {
	case in.Kubernetes:
		r.Commands = kubectl(in, "logs", node)
	case in.Compose:
		r.Commands = commands("docker", "compose", "logs", node)
	case in.Unit != "":
		r.Commands = commands("journalctl", "-u", in.Unit, "-e")
	}
	return r
}

// howToRemount says how to bring back a drive that is not at its path.
func howToRemount(in admin.Installation, node, dir string) admin.Remedy {
	switch {
	case in.Kubernetes:
		return admin.Remedy{Text: "check the volume at " + dir + ", and restart the pod once it is available", Commands: kubectl(in, "describe", "pod", node)}
	case in.Container:
		return admin.Remedy{Text: "if the disk works, mount it again on the host, and restart the container of " + node}
	}
	return admin.Remedy{Text: "if the disk works, mount it again at " + dir + "; " + node + " then uses it automatically"}
}

// howToSupply asks for an empty drive.
func howToSupply(in admin.Installation, node, dir string) string {
	switch {
	case in.Kubernetes:
		return "give the pod " + node + " an empty volume at " + dir
	case in.Container:
		return "recreate the container of " + node + " with an empty volume at " + dir + when(in.Owner != "", " that user "+in.Owner+" owns")
	}
	return "mount an empty drive at " + dir + " on " + node
}

// howToUseDrive returns a command that uses the new drive in dir, after the one that lets the node write there.
func howToUseDrive(in admin.Installation, dir string, command ...string) [][]string {
	if in.Container || in.Owner == "" {
		return commands(command...)
	}
	return [][]string{{"chown", in.Owner, dir}, command}
}

// packaged reports whether the commands of partd find the node's settings without flags.
func packaged(in admin.Installation) bool { return in.Unit == systemd.Unit }

// howToReplaceDrive returns the commands that replace old with the empty drive in dir.
func howToReplaceDrive(in admin.Installation, old nodeDrive, dir string) [][]string {
	if !packaged(in) {
		return howToUseDrive(in, dir, "partctl", "drive", "replace", old.argument(), "--with", dir)
	}
	return commands("partd", "replace-drive", dir, "--old", old.argument()) // on another machine, --old is refused
}

// howToRunOn ends the text for the commands of replaceDrive.
func howToRunOn(in admin.Installation, old nodeDrive) string {
	return when(packaged(in), "; run this as root on "+old.node.Name)
}

// howToAddNode says how to add a node. `why` begins the sentence.
func howToAddNode(in admin.Installation, why string) admin.Remedy {
	switch {
	case in.Kubernetes:
		return admin.Remedy{Text: why + "add a node by raising replicas in your Helm values"}
	case in.Compose:
		return admin.Remedy{Text: why + "add a node to your Compose file, with its own name and volume"}
	}
	return admin.Remedy{Text: why + "add a node", Commands: inviteNode(nil)}
}

// howToReplaceNode says how to replace an offline node. `why` begins the sentence.
func howToReplaceNode(in admin.Installation, why string) admin.Remedy {
	if in.Kubernetes {
		return admin.Remedy{Text: `if its machine is lost permanently, follow "Replace a dead machine" in docs/guides/kubernetes.md`}
	}
	return howToAddNode(in, why)
}

// howToRecreateDataDrive says how to get an empty drive inside a data directory, which a running node cannot do.
func howToRecreateDataDrive(in admin.Installation, node, dataDir string) admin.Remedy {
	const ifLost = "if its files are lost, "
	repair := []string{"partd", "repair", "--data-dir", dataDir, "--new-drive"}
	r := admin.Remedy{Text: ifLost + "create an empty drive on " + node}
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
