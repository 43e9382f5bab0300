package background

import "github.com/partstore/partstore/internal/layout"

// chunkList names chunks of one drive in a request to its node.
type chunkList struct {
	Drive  layout.DriveID `json:"store"`
	Chunks []listedChunk  `json:"chunks"`
}

type listedChunk struct {
	Attempt layout.AttemptID `json:"attempt"`
	Index   uint8            `json:"index"`
}

func newChunkList(drive layout.DriveID, ids []layout.ChunkID) chunkList {
	l := chunkList{Drive: drive}
	for _, id := range ids {
		l.Chunks = append(l.Chunks, listedChunk{id.Attempt, id.Index})
	}
	return l
}

func (l chunkList) ids() []layout.ChunkID {
	ids := make([]layout.ChunkID, len(l.Chunks))
	for i, c := range l.Chunks {
		ids[i] = layout.ChunkID{Attempt: c.Attempt, Index: c.Index}
	}
	return ids
}
