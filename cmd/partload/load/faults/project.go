package faults

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/child"
)

// The label that allows faults in a container, and its values for a node and for the container that holds the nodes'
// drives.
const (
	label       = "partstore.faults"
	labelNode   = "allowed"
	labelDrives = "drives"
)

// Compose returns a Cluster of the containers in a Compose project that allow faults, sorted by service name. All of
// them must be running.
func Compose(ctx context.Context, project string) (*Cluster, error) {
	ids, err := docker(ctx, "ps", "--all", "--quiet", "--filter", "label=com.docker.compose.project="+project)
	if err != nil {
		return nil, err
	}
	if ids == "" {
		return nil, fmt.Errorf("compose project %q has no containers; scripts/chaos starts one", project)
	}
	described, err := docker(ctx, append([]string{"container", "inspect"}, strings.Fields(ids)...)...)
	if err != nil {
		return nil, err
	}
	var all []container
	if err := json.Unmarshal([]byte(described), &all); err != nil {
		return nil, fmt.Errorf("docker container inspect: %w", err)
	}
	return clusterOf(project, all)
}

func clusterOf(project string, all []container) (*Cluster, error) {
	slices.SortFunc(all, func(a, b container) int { // node9 before node10
		return cmp.Or(cmp.Compare(len(a.service()), len(b.service())), cmp.Compare(a.service(), b.service()), cmp.Compare(a.Name, b.Name))
	})
	d := &composeDriver{}
	c := &Cluster{driver: d}
	for _, k := range all {
		switch role := k.Config.Labels[label]; {
		case k.compose("project") != project, k.compose("oneoff") == "True", role != labelNode && role != labelDrives:
		case k.State.Status != "running":
			return nil, fmt.Errorf("%s of compose project %q is %s; start all containers before injecting faults", k.service(), project, k.State.Status)
		case role == labelDrives:
			d.drives = &k
		default:
			d.nodes = append(d.nodes, k)
			c.Nodes = append(c.Nodes, Node{Name: k.service(), Endpoint: k.url("7070"), S3: k.url("9000"), Admin: k.url("7073")})
		}
	}
	if len(d.nodes) == 0 {
		return nil, fmt.Errorf("no container of compose project %q has the label %s=%s; scripts/chaos starts a cluster that allows faults", project, label, labelNode)
	}
	var errSecret, errToken error
	c.AccessKeyID = d.nodes[0].env("PARTSTORE_ACCESS_KEY_ID")
	c.SecretAccessKey, errSecret = d.nodes[0].secret("PARTSTORE_SECRET_ACCESS_KEY_FILE")
	c.AdminToken, errToken = d.nodes[0].secret("PARTSTORE_ADMIN_TOKEN_FILE")
	if c.Nodes[0].Admin != "" {
		c.operator = newAPI(c.Nodes, c.AdminToken)
	}
	return c, errors.Join(errSecret, errToken)
}

// container is Docker's description of a container.
type container struct {
	Name   string // does not change when Compose recreates the container
	State  struct{ Status string }
	Config struct {
		Image  string
		Env    []string
		Labels map[string]string
	}
	HostConfig      struct{ NanoCPUs, CPUQuota int64 }
	Mounts          []struct{ Source, Destination string }
	NetworkSettings struct {
		Ports    map[string][]struct{ HostIP, HostPort string }
		Networks map[string]struct {
			Aliases    []string
			IPAMConfig struct{ IPv4Address string }
		}
	}
}

func (k container) compose(name string) string { return k.Config.Labels["com.docker.compose."+name] }

func (k container) service() string { return k.compose("service") }

// url returns the URL of a container port on the host, or "" if the port is not published.
func (k container) url(port string) string {
	published := k.NetworkSettings.Ports[port+"/tcp"]
	if len(published) == 0 {
		return ""
	}
	host := published[0].HostIP
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(host, published[0].HostPort)
}

func (k container) env(name string) string {
	for _, pair := range k.Config.Env {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// secret reads the host's copy of the file whose path is in an environment variable of the container.
func (k container) secret(variable string) (string, error) {
	for _, m := range k.Mounts {
		if name, ok := strings.CutPrefix(k.env(variable), m.Destination+"/"); ok {
			b, err := os.ReadFile(filepath.Join(m.Source, name))
			return string(bytes.TrimSpace(b)), err
		}
	}
	return "", nil
}

func docker(ctx context.Context, args ...string) (string, error) {
	return output(exec.CommandContext(ctx, "docker", args...))
}

func output(cmd *exec.Cmd) (string, error) {
	var said bytes.Buffer
	cmd.Stderr = &said
	child.Detach(cmd) // Ctrl-C must not end a step half-way
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(said.Bytes()))
	}
	return string(bytes.TrimSpace(out)), nil
}
