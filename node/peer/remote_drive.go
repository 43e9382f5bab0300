package peer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
)

// Drive returns a handle for a drive on another node. It does no I/O, so an unreachable node or unknown drive
// causes an error only when the handle is used.
func (c *Client) Drive(node layout.NodeID, drive layout.DriveID) chunkstore.Store {
	return &remoteDrive{client: c, node: node, drive: drive}
}

// remoteDrive implements chunkstore.Store for a drive on another node.
type remoteDrive struct {
	client *Client
	node   layout.NodeID
	drive  layout.DriveID
}

func (s *remoteDrive) chunkURL(prefix string, id layout.ChunkID) string {
	return prefix + s.drive.String() + "/" + id.String()
}

// fail adds the operation and the node to err, and maps it to the errors of chunkstore.Store. An error from the
// remote drive or from the caller's context still matches the same sentinel error afterwards. Any other error says
// nothing about the chunk, so fail wraps it in chunkstore.ErrUnavailable.
func (s *remoteDrive) fail(op string, err error) error {
	for _, known := range []error{
		chunkstore.ErrNotFound, chunkstore.ErrExists, chunkstore.ErrCorrupt, chunkstore.ErrFull,
		chunkstore.ErrFenced, chunkstore.ErrUnavailable, context.Canceled, context.DeadlineExceeded,
	} {
		if errors.Is(err, known) && !errors.Is(err, ErrUnreachable) {
			return fmt.Errorf("%s on node %s: %w", op, s.node, err)
		}
	}
	return fmt.Errorf("%s on node %s: %w: %w", op, s.node, chunkstore.ErrUnavailable, err)
}

func (s *remoteDrive) doRequest(ctx context.Context, method, path string) ([]byte, error) {
	to, err := s.client.resolve(s.node)
	if err != nil {
		return nil, err
	}
	return s.client.doRequest(ctx, to, method, path, nil)
}

// Stat implements chunkstore.Store.
func (s *remoteDrive) Stat(ctx context.Context, id layout.ChunkID) (chunkstore.Info, error) {
	response, err := s.doRequest(ctx, http.MethodGet, s.chunkURL(statPath, id))
	var infos []chunkstore.Info
	if err == nil {
		infos, err = parseInfos(response)
	}
	if err == nil && (len(infos) != 1 || infos[0].ID != id) {
		err = fmt.Errorf("response is for a different chunk: %w", ErrBadRequest)
	}
	if err != nil {
		return chunkstore.Info{}, s.fail("stat chunk "+id.String(), err)
	}
	return infos[0], nil
}

// Delete implements chunkstore.Store.
func (s *remoteDrive) Delete(ctx context.Context, id layout.ChunkID) error {
	if _, err := s.doRequest(ctx, http.MethodDelete, s.chunkURL(chunkPath, id)); err != nil {
		return s.fail("delete chunk "+id.String(), err)
	}
	return nil
}

// List implements chunkstore.Store.
func (s *remoteDrive) List(ctx context.Context, after layout.ChunkID, limit int) ([]chunkstore.Info, error) {
	var infos []chunkstore.Info
	for len(infos) < limit {
		page, err := s.listPage(ctx, after, min(limit-len(infos), maxListPage))
		if err != nil {
			return nil, s.fail("list chunks", err)
		}
		if len(page) == 0 {
			break
		}
		infos = append(infos, page...)
		after = page[len(page)-1].ID
	}
	return infos, nil
}

func (s *remoteDrive) listPage(ctx context.Context, after layout.ChunkID, limit int) ([]chunkstore.Info, error) {
	path := listPath + s.drive.String() + "?after=" + after.String() + "&limit=" + strconv.Itoa(limit)
	response, err := s.doRequest(ctx, http.MethodGet, path)
	if err != nil {
		return nil, err
	}
	page, err := parseInfos(response)
	if err != nil {
		return nil, err
	}
	for _, info := range page {
		if info.ID.Compare(after) <= 0 {
			return nil, fmt.Errorf("list out of order: %w", ErrBadRequest)
		}
		after = info.ID
	}
	return page, nil
}
