package follow

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	named "andon/internal/lib/list"
	"andon/order"
)

// listSource is a control plane that has one chunk.
type listSource struct {
	Bus
	chunk   []byte
	damaged bool
	trip    time.Duration
	asked   int
}

func (s *listSource) Request(_ context.Context, _ string, data []byte) ([]byte, error) {
	var q order.ListRequest
	if err := json.Unmarshal(data, &q); err != nil {
		return nil, err
	}
	time.Sleep(s.trip)
	part := s.chunk
	if s.asked++; q.Length > 0 {
		part = part[q.Offset:min(q.Offset+q.Length, len(part))]
	} else if s.damaged {
		return []byte{byte(order.ListLost)}, nil
	}
	return append([]byte{byte(order.ListPart)}, part...), nil
}

func TestChunksComeInPieces(t *testing.T) {
	chunk := make([]byte, 3*pieceBytes+5)
	rand.NewChaCha8([32]byte{}).Read(chunk)
	m := named.Manifest{{Size: len(chunk), Hash: sha256.Sum256(chunk)}}
	for name, c := range map[string]struct {
		source listSource
		asked  int
		err    error
	}{
		"nearby":                  {listSource{chunk: chunk, trip: time.Millisecond}, 4, nil},
		"far away":                {listSource{chunk: chunk, trip: 5 * nearby}, 2, nil},
		"damaged at the source":   {listSource{chunk: make([]byte, len(chunk)), damaged: true}, 5, errListLost},
		"too short at the source": {listSource{chunk: chunk[:100], damaged: true}, 3, errListLost},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fetcher{l: newListStore("", slog.New(slog.DiscardHandler)), b: &c.source}
				f.l.want = []order.ListRef{f.ref}
				var got bytes.Buffer
				err := f.chunk(t.Context(), &got, m, 1)
				if !errors.Is(err, c.err) || c.source.asked != c.asked || err == nil && !bytes.Equal(got.Bytes(), chunk) {
					t.Errorf("%d bytes in %d requests, %v; want %d requests, %v", got.Len(), c.source.asked, err, c.asked, c.err)
				}
			})
		})
	}
}
