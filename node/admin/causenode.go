package admin

// Contact says what is known about a node that gossip does not show as alive. It is "" if the node is silent, so
// that its machine may be off, frozen or cut off.
type Contact string

// The values of Contact.
const (
	ContactStopped Contact = "stopped" // it announced its stop, or its machine refuses connections
	ContactRunning Contact = "running" // it responds to calls
	ContactEmptied Contact = "emptied" // a node with its name runs on an empty data directory, and waits to join
)
