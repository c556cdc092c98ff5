package callers

import (
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/order"
)

// maxOverlap limits how long an API key has two secrets.
const maxOverlap = 90 * 24 * time.Hour

// rotateKey gives an API key a new secret. Only this response contains it.
func (c *Service) rotateKey(cl *core.Call, ask api.KeyRotation) (api.Key, error) {
	overlap := time.Duration(ask.Overlap)
	if overlap > maxOverlap {
		return api.Key{}, api.BadField("overlap", "The overlap can be at most 90d. For two lasting secrets, create a second API key.")
	}
	if err := api.CheckLine("reason", ask.Reason, correction.MaxReasonBytes); err != nil {
		return api.Key{}, err
	}
	id := cl.R.PathValue("id")
	secret, hash := operators.Secret(KeyPrefix)
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		if err := c.checkRotatable(s, id, now); err != nil {
			return nil, err
		}
		key := s.Keys[id]
		secrets := order.Secrets{Hash: hash, Rotation: beginRotation(key, now)}
		if overlap > 0 {
			secrets.Rotation.Previous = key.Hash
			secrets.Rotation.PreviousUntil = core.UTC(c.StartSpanAt(now).Add(overlap))
		}
		body := entry.KeyRotatedBody{ID: id, Secrets: secrets, Reason: order.HideSecrets(ask.Reason)}
		return []core.Draft{{Kind: entry.TypeSecretRotated, Body: body}}, nil
	})
	if err != nil {
		return api.Key{}, err
	}
	v := c.showKey(id)
	v.Secret = secret
	return v, nil
}

// checkRotatable returns an error unless a new secret of the key would work on every gateway.
func (c *Service) checkRotatable(s *state.State, id string, now time.Time) error {
	if err := checkIssued(s, id); err != nil {
		return err
	}
	if key := s.Keys[id]; !key.IsValid(now) {
		problem := api.NewProblem("not_in_force", "API key "+id+" was revoked or has expired, so it cannot get a new secret. Create a new key.")
		problem.Hint = words.Command("keys", "create", "--org", key.Org)
		return problem
	}
	return c.registry.RequireProtocol(order.RotationProtocol, "Rotating an API key")
}

// beginRotation returns a rotation without an overlap. It is later than the key's last one, whatever the clock has done.
func beginRotation(key *state.KeyRecord, now time.Time) order.Rotation {
	if key.Rotation != nil {
		now = timex.Later(now, key.Rotation.At.Add(time.Millisecond))
	}
	return order.Rotation{First: key.Identity(), At: core.UTC(now)}
}

// findOldSecret returns the hash of the secret by which a request names a key, if a rotation has replaced that secret.
func findOldSecret(s *state.State, id string, pastedHashes []string) (hash string, isOld bool) {
	key := s.Keys[id]
	if key == nil || len(pastedHashes) == 0 || !key.RevokedAt.IsZero() {
		return "", false
	}
	hash = pastedHashes[0]
	return hash, s.KeyHashes[hash] == key && hash != key.Hash
}

// draftEndOfSecret returns the entry that ends an old secret of a key, unless that has ended already.
func draftEndOfSecret(key *state.KeyRecord, hash, reason string, now time.Time) []core.Draft {
	if key.Rotation.Previous != hash {
		return nil
	}
	secrets := order.Secrets{Hash: key.Hash, Rotation: beginRotation(key, now)}
	return []core.Draft{{Kind: entry.TypeSecretRotated, Body: entry.KeyRotatedBody{ID: key.ID, Secrets: secrets, Reason: reason, KeepsSecret: true}}}
}

// draftEndOfOverlap returns the entry that ends a key's previous secret, unless that has ended already.
func draftEndOfOverlap(s *state.State, id, reason string, now time.Time) ([]core.Draft, error) {
	if err := checkIssued(s, id); err != nil {
		return nil, err
	}
	key := s.Keys[id]
	if key.Rotation == nil {
		problem := api.NewProblem("not_in_force", "API key "+id+" has no old secret, because it was never rotated.")
		core.Suggest(problem, words.RotateKey.On(id))
		return nil, problem
	}
	if key.Rotation.Previous == "" || !key.RevokedAt.IsZero() {
		return nil, nil
	}
	return draftEndOfSecret(key, key.Rotation.Previous, reason, now), nil
}
