package callers

import (
	"cmp"
	"encoding/json/v2"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// answerRevokedKeys tells a gateway which API keys were revoked last, so that it can record their requests.
func (c *Service) answerRevokedKeys(m bus.Msg) {
	data, err := json.Marshal(core.Read(c.Core, listRevokedKeys))
	if err == nil {
		c.Answer(m, data)
	}
}

// listRevokedKeys returns the secrets that were most recently revoked or replaced, newest first.
func listRevokedKeys(s *state.State) (list order.RevokedKeys) {
	changed := slicesx.Filter(s.KeyList, func(key *state.KeyRecord) bool { return !key.RevokedAt.IsZero() || key.Rotation != nil })
	slices.SortFunc(changed, func(a, b *state.KeyRecord) int {
		return cmp.Compare(max(b.RevokedIn, b.RotatedIn), max(a.RevokedIn, a.RotatedIn))
	})
	for _, key := range changed {
		hashes := key.RetiredHashes
		if !key.RevokedAt.IsZero() {
			hashes = append(slices.Clip(hashes), key.Hash)
		}
		for _, hash := range slices.Backward(hashes) {
			if len(list.Keys) == order.MaxRevokedKeys {
				return list
			}
			list.Keys = append(list.Keys, order.RevokedKey{ID: key.ID, Hash: hash, Org: key.Org})
		}
	}
	return list
}
