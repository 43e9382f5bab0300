package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// composeDriver implements driver with docker commands.
type composeDriver struct {
	nodes  []container
	drives *container // runs tests/chaos; nil unless the project uses docker-compose.chaos.yml

	composing sync.Mutex // Compose fails if a container is removed while it inspects the project
}

func (d *composeDriver) can(ctx context.Context, f Fault, node int) error {
	k := d.nodes[node-1]
	switch {
	case d.drives == nil && (f.Do == Fill || f.Do == Wipe || f.Do == Upgrade):
		return errors.New("this fault needs a project created from docker-compose.chaos.yml")
	case f.Do == Cut && k.peerNetwork() == "":
		return errors.New("it is in neither of the project's networks peers and default")
	case f.Do == Slow && (k.HostConfig.NanoCPUs > 0 || k.HostConfig.CPUQuota > 0):
		return errors.New("it has a CPU limit already")
	case f.Do == Fill:
		return d.onDrive(k, "can-fill")(ctx)
	case f.Do == Upgrade && f.To != "":
		return command("image", "inspect", "--", f.To)(ctx)
	}
	return nil
}

func (d *composeDriver) steps(f Fault, node int) (inject, undo step) {
	k := d.nodes[node-1]
	kill, stop, start := command("kill", k.Name).then(command("wait", k.Name)), command("stop", k.Name), command("start", k.Name)
	switch f.Do {
	case Kill:
		inject, undo = kill, start
	case Freeze:
		inject, undo = command("pause", k.Name), command("unpause", k.Name)
	case Cut:
		inject, undo = command("network", "disconnect", k.peerNetwork(), k.Name), k.connect()
	case Slow:
		inject = command("update", fmt.Sprint("--cpu-period=", slowPeriod.Microseconds()), fmt.Sprint("--cpu-quota=", slowQuota.Microseconds()), k.Name)
		undo = command("update", "--cpu-quota=-1", k.Name)
	case Fill:
		inject, undo = d.onDrive(k, "fill", strconv.Itoa(f.percent())), d.onDrive(k, "free")
	case Wipe:
		inject, undo = kill.then(d.onDrive(k, "wipe")), start
	case Restart:
		inject, undo = stop, start
	case Upgrade:
		inject, undo = stop, d.recreate(k, cmp.Or(f.To, d.drives.Config.Image))
	}
	return inject, undo
}

func command(args ...string) step {
	return func(ctx context.Context) error {
		_, err := docker(ctx, args...)
		return err
	}
}

func (d *composeDriver) onDrive(k container, verb string, args ...string) step {
	return command(append([]string{"exec", d.drives.Name, "/chaos", verb, k.service()}, args...)...)
}

// peerNetwork returns the project's network for traffic between nodes, or "" if there is none.
func (k container) peerNetwork() string {
	for _, name := range []string{"_peers", "_default"} {
		if _, ok := k.NetworkSettings.Networks[k.compose("project")+name]; ok {
			return k.compose("project") + name
		}
	}
	return ""
}

// connect reconnects the container to the peer network, with its previous aliases and address.
func (k container) connect() step {
	was := k.NetworkSettings.Networks[k.peerNetwork()]
	args := []string{"network", "connect", "--ip=" + was.IPAMConfig.IPv4Address}
	for _, alias := range was.Aliases {
		args = append(args, "--alias="+alias)
	}
	return command(append(args, k.peerNetwork(), k.Name)...)
}

// recreate makes Compose recreate the container from the same files, with another image.
func (d *composeDriver) recreate(k container, image string) step {
	return func(ctx context.Context) error {
		d.composing.Lock()
		defer d.composing.Unlock()
		cmd := exec.CommandContext(ctx, "docker", "compose")
		if _, err := docker(ctx, "compose", "version"); err != nil {
			cmd = exec.CommandContext(ctx, "docker-compose")
		}
		cmd.Dir = k.compose("project.working_dir")
		cmd.Args = append(cmd.Args, "--project-name", k.compose("project"), "--project-directory", cmd.Dir)
		for file := range strings.SplitSeq(k.compose("project.config_files"), ",") {
			cmd.Args = append(cmd.Args, "--file", file)
		}
		cmd.Args = append(cmd.Args, "up", "--detach", "--no-deps", "--no-build", "--force-recreate", k.service())
		cmd.Env = slices.DeleteFunc(os.Environ(), func(pair string) bool { // these would override the project's .env
			prefix, _, _ := strings.Cut(pair, "_")
			return prefix == "PARTSTORE" || prefix == "COMPOSE" || prefix == "CHAOS"
		})
		cmd.Env = append(cmd.Env, "CHAOS_NODE_IMAGE="+image)
		_, err := output(cmd)
		return err
	}
}
