package admin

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
