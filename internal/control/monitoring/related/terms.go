package related

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
	"andon/order"
)

const (
	keyFile     = "fingerprints.key"
	keyLife     = 7 * 24 * time.Hour
	defaultKeep = 30 * 24 * time.Hour
)

// markKey is the secret under which gateways make fingerprints of prompts. It is random, and
// replaced every week. Only gateways and filters keep earlier ones, as long as they have fingerprints under
// them, so a key that is stolen opens neither older nor later copies.
type markKey struct {
	mu      sync.Mutex
	unsaved bool
	Secret  []byte    `json:"secret"`
	Made    time.Time `json:"made"`
}

// current returns the secret, and replaces it if it is too old. It returns none while the store cannot be reached.
// A secret that comes with an error may last only until the control plane restarts.
func (k *markKey) current(files store.Store, now time.Time) (secret []byte, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.Secret == nil {
		if err = store.ReadJSON(files, keyFile, k); store.IsUnavailable(err) {
			return nil, err
		} else if errors.Is(err, store.ErrNotFound) {
			err = nil
		}
	}
	if len(k.Secret) == sha256.Size && now.Sub(k.Made).Abs() < keyLife {
		k.unsaved = k.unsaved && store.WriteJSON(files, keyFile, k) != nil
		return k.Secret, nil
	}
	k.Secret, k.Made = make([]byte, sha256.Size), now.UTC()
	rand.Read(k.Secret)
	failed := store.WriteJSON(files, keyFile, k)
	k.unsaved = failed != nil
	return k.Secret, errors.Join(err, failed)
}

// keep returns how long gateways keep traits: as long as the plan keeps requests.
func keep(s *state.State, now time.Time) time.Duration {
	return cmp.Or(time.Duration(s.Retention.Rules["requests"].Keeps(now)), defaultKeep)
}

// onTerms tells a gateway how to keep traits and counts the senders that it reports, or sends it the fingerprint of a filter.
func (c *Service) onTerms(m bus.Msg) {
	var q order.TraitTermsAsk
	if json.Unmarshal(m.Data, &q) != nil || !c.Speaks(m, order.SubjectTraitTerms, q.Gateway) {
		return
	}
	if q.Fingerprint != "" && c.Cfg.Store != nil {
		c.Answer(m, c.readFingerprint(context.Background(), q.Fingerprint))
		return
	}
	if q.WantsPseudonymKey && c.Cfg.Pseudonyms != nil {
		c.Answer(m, core.Body(order.TraitTerms{PseudonymKey: c.Cfg.Pseudonyms.Key()}))
		return
	}
	now := c.Cfg.Now()
	secret, err := c.key.current(c.Cfg.Store, now)
	if secret == nil {
		return // The gateway asks again.
	}
	if err != nil {
		c.Log.Error("cannot use the stored key for prompt fingerprints, so searches for related callers will miss prompts from before a restart", "file", store.Locate(c.Cfg.Store, keyFile), "error", err)
	}
	t := core.Read(c.Core, func(s *state.State) order.TraitTerms {
		now := c.RecordTime(s)
		return order.TraitTerms{
			MarkKey: secret,
			Keep:    int64(keep(s, now) / time.Second),
			Erased:  s.Disclosures.Erasures(),
			Held:    s.LegalHoldsAt(c.EarliestNow()).ListHeldPeriods(),
		}
	})
	last := t.Erased[max(len(t.Erased)-1, 0):] // the list only grows, except in a restored ledger
	t.Version = fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, secret, t.Keep, len(t.Erased), last, t.Held)))
	if t.Version == q.Have {
		t = order.TraitTerms{Version: t.Version}
	}
	t.Receipt = c.countSenders(q.Senders, now)
	if data, err := json.Marshal(t); err == nil {
		c.Answer(m, data)
	}
}
