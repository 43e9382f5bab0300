package node

// ReservedMemory returns how many bytes of Config.PayloadMemory are in use. It is for tests/memory.
func (n *Node) ReservedMemory() int64 { return n.memory.Total() - n.memory.Free() }
