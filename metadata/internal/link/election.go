package link

import "github.com/hashicorp/raft"

// In Raft, the configuration in the candidate's log decides whether it may be elected. That is safe because a
// voter only votes for a candidate whose log is at least as up to date as its own. hashicorp/raft also checks the
// voter's configuration, and rejects a candidate that is not a voter there. This can block elections. Voters that
// missed a membership change reject the new voter, and it rejects them because their logs are shorter. No leader
// could ever be elected, although a majority is online.
//
// The transport therefore hides the candidate's ID from the library. For a vote request it clears the ID. The
// library then skips the check, for compatibility with its old versions that sent no ID. For a pre-vote request,
// it substitutes the ID of any known voter. Pre-votes still prevent disruptive elections, because a server that is
// in contact with a leader rejects them, whether or not the candidate is a member.

// hideCandidate changes the ID in a vote or pre-vote request as described above. It ignores other commands.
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

// checkCandidate returns an error if command is a vote or pre-vote request from a candidate that Config.Electable
// rejects.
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
