package node

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// RegistryForClients is the registry as the client APIs use it.
func (n *Node) RegistryForClients() *metadata.Raft { return n.forClients().Raft }

// CommitForClient checks a part before and after propose, as for a client's upload.
func (n *Node) CommitForClient(ctx context.Context, upload layout.UploadID, p metadata.Part, propose func() error) error {
	return n.forClients().CommitContent(ctx, metadata.Content{ID: upload, Part: p}, propose)
}

// SurvivesAfterCensus takes a census and returns what the groups survive, and what status reports.
func (n *Node) SurvivesAfterCensus(ctx context.Context) (groups, reported layout.Level, err error) {
	err = n.takeCensus(ctx, &backlogCounter{node: n})
	view := n.currentView()
	return view.Survives(), n.survives(view), err
}
