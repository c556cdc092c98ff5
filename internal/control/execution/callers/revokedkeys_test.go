package callers

import (
	"strconv"
	"testing"
	"time"

	"andon/internal/control/state"
	"andon/order"
)

func TestListRevokedKeys_KeepsTheLatest(t *testing.T) {
	t.Parallel()
	s := &state.State{KeyList: []*state.KeyRecord{{ID: "valid"}}}
	for i := range order.MaxRevokedKeys + 1 {
		key := order.Key{ID: "k-" + strconv.Itoa(i)}
		s.KeyList = append(s.KeyList, &state.KeyRecord{Key: key, RevokedAt: time.Unix(1, 0), RevokedIn: uint64(i + 1)})
	}
	keys := listRevokedKeys(s).Keys
	if len(keys) != order.MaxRevokedKeys || keys[0].ID != "k-1000" || keys[len(keys)-1].ID != "k-1" {
		t.Errorf("got %d keys from %s to %s, want all but the first revoked one", len(keys), keys[0].ID, keys[len(keys)-1].ID)
	}
}
