package admin

// Recovery describes a registry that serves nothing until an operator recovers it.
type Recovery struct {
	Node   NodeRef `json:"node"` // whose copy is unusable
	Reason string  `json:"reason"`
	// Others is true if the cluster has other nodes, whose copies may be better.
	Others bool `json:"other_nodes,omitempty"`
	// Command recovers the copy of the answering node. It is absent if that copy is outdated.
	Command []string `json:"command,omitempty"`
}
