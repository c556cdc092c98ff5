package namedlist

import (
	"crypto/sha256"
	"os"
	"testing"

	named "andon/internal/lib/list"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
	"andon/order"
)

func TestPiecesOfChunks(t *testing.T) {
	var digest order.Hash
	s := &contents{Files: store.Dir(t.TempDir()), volumes: map[order.Hash]*content{digest: {offsets: []int64{0, 3},
		manifest: named.Manifest{{Size: 3, Hash: sha256.Sum256([]byte("abc"))}, {Size: 5, Hash: sha256.Sum256([]byte("defgh"))}}}}}
	if err := os.WriteFile(store.Locate(s.Files, digest.String()), []byte("aXcdefgh"), 0o600); err != nil {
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

func TestAnOutageOfTheStoreLosesNoList(t *testing.T) {
	down := storetest.ErrDown
	files, digest := new(store.Memory), order.Hash{1}
	s := newStore(storetest.Remote{Store: files, Before: func(string, string) error { return down }})
	s.volumes[digest] = newContent(named.Manifest{{Size: 3}})
	q := order.ListRequest{Digest: digest, Chunk: 1, Length: 2}
	if _, err := s.set(digest); !store.IsUnavailable(err) {
		t.Errorf("reading the list: %v", err)
	}
	if data, _ := s.answer(q); data != nil {
		t.Errorf("the gateway is told %q", data)
	}
	down = files.Write(digest.String(), []byte("abc"))
	if data, err := s.answer(q); err != nil || string(data[1:]) != "ab" {
		t.Errorf("after the outage: %q, %v", data, err)
	}
}
