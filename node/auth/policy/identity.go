package policy

// Identity is what applies to a caller besides bucket policies, ACLs and ownership. It is
// shared between requests and must not be changed. A nil Identity is an ordinary access key.
type Identity struct {
	Name       string            // the value of aws:username; if empty, the user ID is used
	Restricted bool              // the user has only what is granted, and its buckets belong to root
	Policies   []NamedPolicy     // of the user and its groups
	Scope      Policy            // of the access key; nil for no limit
	Session    Policy            // the session policy; nil for no limit
	Claims     map[string]string // the values of jwt:CLAIM, by CLAIM
	Groups     []string          // the values of aws:groups

	// Lists has the claims that are lists. An empty one is a claim that the token is known to lack.
	Lists map[string][]string
}

// NamedPolicy is an identity policy.
type NamedPolicy struct {
	Name   string
	Policy Policy
}

// copy returns a shallow copy that may be changed; for nil, that of an ordinary key.
func (id *Identity) copy() *Identity {
	var c Identity
	if id != nil {
		c = *id
	}
	return &c
}

// ForSession returns the Identity, which may be nil, with a session policy and claims. Both may be nil.
func (id *Identity) ForSession(session Policy, claims map[string]string) *Identity {
	c := id.copy()
	c.Session, c.Claims = session, claims
	return c
}

// Limited reports whether a key scope or a session policy restricts the Identity, which may be nil.
func (id *Identity) Limited() bool { return id != nil && (id.Scope != nil || id.Session != nil) }

// lost reports whether the caller's web identity token may have had a claim that the session lacks.
func (id *Identity) lost(claim string) bool {
	if id == nil || id.Claims["sub"] == "" {
		return false // there was no token
	}
	_, listed := id.Lists[claim]
	return !listed && id.Claims[claim] == ""
}

// caller is what policy variables can refer to.
type caller struct {
	user     string // the ID; empty for an anonymous request
	identity *Identity
	trace    *Trace
}

func (c caller) name() string {
	if c.identity != nil && c.identity.Name != "" {
		return c.identity.Name
	}
	return c.user
}

func (c caller) claim(name string) string {
	if c.identity != nil && c.identity.Claims[name] != "" {
		return c.identity.Claims[name]
	}
	if c.trace != nil {
		c.trace.miss("jwt:" + name)
	}
	return ""
}
