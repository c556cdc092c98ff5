package ledger

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"

	"golang.org/x/mod/sumdb/tlog"
)

// tileHeight is fixed by tlog-tiles: a full tile has 256 hashes.
const tileHeight = 8

// tile serves the paths of Log.Tile other than the checkpoint, for a log of the given size.
// Data below that size never changes, so several reads need no transaction.
func tile(ctx context.Context, path string, size uint64, r reader) ([]byte, error) {
	if sum, ok := strings.CutPrefix(path, "body/"); ok {
		b, err := hex.DecodeString(sum)
		if err != nil || len(b) != tlog.HashSize || hex.EncodeToString(b) != sum {
			return nil, fmt.Errorf("cannot read %q from the audit log: %w", path, ErrNotFound)
		}
		return r.body(ctx, [tlog.HashSize]byte(b))
	}
	t, err := parseTilePath(path)
	if err != nil {
		return nil, err
	}
	// Empty tiles do not exist, and a tile exists once all its hashes do.
	have := size
	if t.L > 0 {
		have = size >> (tileHeight * min(t.L, 7)) >> (tileHeight * max(t.L-7, 0))
	}
	from := uint64(t.N) << tileHeight
	to := from + uint64(t.W)
	if t.N >= 1<<(63-tileHeight) || to > have {
		return nil, fmt.Errorf("cannot read %q, because the audit log has only %d entries: %w", path, size, ErrNotFound)
	}
	if t.L >= 0 {
		b, err := tlog.ReadTileData(t, r)
		if err != nil {
			return nil, fmt.Errorf("cannot read %q from the audit log: %w", path, err)
		}
		return b, nil
	}
	var b []byte
	n := from
	err = r.leaves(ctx, from, to, func(seq uint64, leaf []byte) error {
		if seq != n {
			return fmt.Errorf("entry %d is missing from the audit log; to find the damage, run: andon ledger verify", n)
		}
		n++
		b = binary.BigEndian.AppendUint16(b, uint16(len(leaf)))
		b = append(b, leaf...)
		return nil
	})
	if err == nil && n != to {
		err = fmt.Errorf("entry %d is missing from the audit log; to find the damage, run: andon ledger verify", n)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %q from the audit log: %w", path, err)
	}
	return b, nil
}

// parseTilePath parses a path of tlog-tiles. The paths of package tlog have a height in them,
// which is always 8 here, and "data" instead of "entries".
func parseTilePath(path string) (tlog.Tile, error) {
	rest, ok := strings.CutPrefix(path, "tile/")
	if ok && !strings.HasPrefix(rest, "data/") {
		if n, isBundle := strings.CutPrefix(rest, "entries/"); isBundle {
			rest = "data/" + n
		}
		t, err := tlog.ParseTilePath(fmt.Sprintf("tile/%d/%s", tileHeight, rest))
		if err == nil && t.L <= 63 {
			return t, nil
		}
	}
	return tlog.Tile{}, fmt.Errorf("%q is not a valid path in the C2SP tlog-tiles format: %w", path, ErrNotFound)
}
