package namedlist

import (
	"crypto/sha256"
	"os"
	"testing"

	named "andon/internal/lib/list"
	"andon/order"
)

func TestPiecesOfChunks(t *testing.T) {
	var digest order.Hash
	s := &store{Dir: t.TempDir(), volumes: map[order.Hash]*content{digest: {offsets: []int64{0, 3},
		manifest: named.Manifest{{Size: 3, Hash: sha256.Sum256([]byte("abc"))}, {Size: 5, Hash: sha256.Sum256([]byte("defgh"))}}}}}
	if err := os.WriteFile(s.Path(digest), []byte("aXcdefgh"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		q    order.ListRequest
		want string
	}{
		{order.ListRequest{Chunk: 2}, "pdefgh"},
		{order.ListRequest{Chunk: 2, Offset: 1, Length: 2}, "pef"},
		{order.ListRequest{Chunk: 2, Offset: -3, Length: 2}, "pde"},
		{order.ListRequest{Chunk: 2, Offset: 9, Length: 2}, "p"},
		{order.ListRequest{Chunk: 1, Offset: 1, Length: 1 << 30}, "pXc"},
		{order.ListRequest{Chunk: 1}, "l"}, // only the whole shows the damage
	} {
		if got, _ := s.answer(c.q); string(got) != c.want {
			t.Errorf("%+v: %q, want %q", c.q, got, c.want)
		}
	}
}
