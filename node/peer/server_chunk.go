package peer

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// This file has the HTTP handlers with which a peer deletes, describes and lists the chunks on a drive of this
// node. It also declares the buffers that server_stream.go and server_read.go use to transfer chunks.

// sendBufferSize is the size of the buffer through which serverConn.read sends a chunk. It holds the records of
// four full blocks, and has 4 KiB to spare for the last record of the response, which marks the end of the blocks
// or reports an error.
const sendBufferSize = 4*maxRecordSize + 4<<10

var (
	recordBuffers = sync.Pool{New: func() any { return new([maxRecordSize]byte) }}
	sendBuffers   = sync.Pool{New: func() any { return new([sendBufferSize]byte) }}
)

func (s *Server) store(r *http.Request) (chunkstore.Store, error) {
	id, err := layout.ParseDriveID(r.PathValue("store"))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	drive, ok := s.cfg.Drives(id)
	if !ok {
		return nil, fmt.Errorf("%w: %s", ErrUnknownDrive, id)
	}
	return drive, nil
}

func (s *Server) chunk(r *http.Request) (chunkstore.Store, layout.ChunkID, error) {
	drive, err := s.store(r)
	if err != nil {
		return nil, layout.ChunkID{}, err
	}
	id, err := layout.ParseChunkID(r.PathValue("chunk"))
	if err != nil {
		return nil, layout.ChunkID{}, fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	return drive, id, nil
}

func (s *Server) deleteChunk(w http.ResponseWriter, r *http.Request, _ layout.NodeID) error {
	drive, id, err := s.chunk(r)
	if err != nil {
		return err
	}
	if err := drive.Delete(r.Context(), id); err != nil {
		return err
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

func (s *Server) statChunk(w http.ResponseWriter, r *http.Request, _ layout.NodeID) error {
	drive, id, err := s.chunk(r)
	if err != nil {
		return err
	}
	info, err := drive.Stat(r.Context(), id)
	if err != nil {
		return err
	}
	_, _ = w.Write(appendInfo(nil, info)) // fails only if the caller has disconnected
	return nil
}

func (s *Server) listChunks(w http.ResponseWriter, r *http.Request, _ layout.NodeID) error {
	drive, err := s.store(r)
	if err != nil {
		return err
	}
	query := r.URL.Query()
	after, err1 := layout.ParseChunkID(query.Get("after"))
	limit, err2 := strconv.Atoi(query.Get("limit"))
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("%w: %w", ErrBadRequest, err)
	}
	infos, err := drive.List(r.Context(), after, min(limit, maxListPage))
	if err != nil {
		return err
	}
	var response []byte
	for _, info := range infos {
		response = appendInfo(response, info)
	}
	_, _ = w.Write(response) // fails only if the caller has disconnected
	return nil
}
