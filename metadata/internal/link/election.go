package link

import "github.com/hashicorp/raft"

// In the Raft algorithm, only the configuration in a candidate's own log decides whether the candidate may be
// elected. That is safe because a server votes only for a candidate whose log is at least as up to date as its
// own. hashicorp/raft adds a check: a server that receives a vote request rejects the candidate unless the
// candidate is a voter in the receiver's configuration.
//
// That check can block elections. Suppose that server D was made a voter while voter C was offline, and that the
// leader then fails. C rejects D, because C does not know that D is a voter. D rejects C, because C's log is
// shorter. If C and D are both needed for a majority, no leader can ever be elected.
//
// The transport therefore hides the candidate's ID from the library on the receiving server. In a vote request, it
// clears the ID. The library then skips the check, for compatibility with its old versions that sent no ID. In a
// pre-vote request, the transport replaces the ID with that of any voter in the receiver's configuration.
// Pre-votes still keep a removed server from disrupting the cluster, because a server that is in contact with a
// leader rejects every pre-vote request.

// hideCandidate clears the candidate's ID in a vote request, and replaces it with a voter's ID in a pre-vote
// request. The comment at the top of this file explains why. hideCandidate ignores other commands.
func (t *Transport) hideCandidate(command any) {
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		c.ID = nil
	case *raft.RequestPreVoteRequest:
		for _, s := range t.cfg.Servers() {
			if s.Suffrage == raft.Voter {
				c.ID = []byte(s.ID)
			}
		}
	}
}

// checkCandidate calls Config.Electable with the index and term of the candidate's last log entry, if command is a
// vote or pre-vote request. It returns an error if that callback decides that the candidate must not get votes.
func (t *Transport) checkCandidate(command any) error {
	if t.cfg.Electable == nil {
		return nil
	}
	switch c := command.(type) {
	case *raft.RequestVoteRequest:
		return t.cfg.Electable(c.LastLogIndex, c.LastLogTerm)
	case *raft.RequestPreVoteRequest:
		return t.cfg.Electable(c.LastLogIndex, c.LastLogTerm)
	}
	return nil
}
