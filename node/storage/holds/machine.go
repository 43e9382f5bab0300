package holds

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// NoteMachine records that the backup with the given hold runs where the admin request of ctx came from.
func (h *Holds) NoteMachine(ctx context.Context, hold string) {
	node := h.dir.Identity().Name
	if address := admin.ActorOf(ctx).Address; address == "" || net.ParseIP(address).IsLoopback() {
		h.Backups.SetMachine(hold, "the machine of node "+node)
	} else {
		h.Backups.SetMachine(hold, fmt.Sprintf("%s (through node %s)", address, node))
	}
}

// backingUp returns errBackingUp with the machines, as far as they are known.
func (h *Holds) backingUp() error {
	machines := h.Backups.Machines()
	if len(machines) == 0 {
		return errBackingUp
	}
	return fmt.Errorf("%w on %s", errBackingUp, strings.Join(machines, " and "))
}
