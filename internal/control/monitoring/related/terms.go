package related

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/control/state"
	"andon/internal/lib/bus"
	"andon/internal/lib/durable"
	"andon/order"
)

const (
	keyLife     = 7 * 24 * time.Hour
	defaultKeep = 30 * 24 * time.Hour
)

// markKey is the secret under which gateways make fingerprints of prompts. It is random, and
// replaced every week. Only gateways keep earlier ones, as long as they have fingerprints under
// them, so a key that is stolen opens neither older nor later copies.
type markKey struct {
	mu     sync.Mutex
	Secret []byte    `json:"secret"`
	Made   time.Time `json:"made"`
}

// current returns the secret, and replaces it if it is too old. With an error, the secret lasts
// only until the control plane restarts.
func (k *markKey) current(file string, now time.Time) (secret []byte, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.Secret == nil && file != "" {
		var data []byte
		if data, err = os.ReadFile(file); err == nil {
			err = json.Unmarshal(data, k)
		} else if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	if len(k.Secret) == sha256.Size && now.Sub(k.Made).Abs() < keyLife {
		return k.Secret, nil
	}
	k.Secret, k.Made = make([]byte, sha256.Size), now.UTC()
	rand.Read(k.Secret)
	if file != "" {
		data, _ := json.Marshal(k) // cannot fail: plain data
		err = errors.Join(err, durable.WriteFile(file, data, 0o600))
	}
	return k.Secret, err
}

// keep returns how long gateways keep traits: as long as the plan keeps requests.
func keep(s *state.State, now time.Time) time.Duration {
	return cmp.Or(time.Duration(s.Retention.Rules["requests"].Keeps(now)), defaultKeep)
}

// onTerms tells a gateway how to keep traits.
func (c *Service) onTerms(m bus.Msg) {
	var q order.TraitTermsAsk
	if json.Unmarshal(m.Data, &q) != nil || !c.Speaks(m, order.SubjectTraitTerms, q.Gateway) {
		return
	}
	now := c.Cfg.Now()
	secret, err := c.key.current(c.Cfg.MarkKey, now)
	if err != nil {
		c.Log.Error("cannot use the stored key for prompt fingerprints, so searches for related callers will miss prompts from before a restart", "file", c.Cfg.MarkKey, "error", err)
	}
	c.RLock()
	t := order.TraitTerms{MarkKey: secret, Keep: int64(keep(c.State, c.RecordTime(c.State)) / time.Second), Erased: c.State.Disclosures.Erasures()}
	c.RUnlock()
	last := t.Erased[max(len(t.Erased)-1, 0):] // the list only grows, except in a restored ledger
	if t.Version = fmt.Sprintf("%.16x", sha256.Sum256(fmt.Append(nil, secret, t.Keep, len(t.Erased), last))); t.Version == q.Have {
		t = order.TraitTerms{Version: t.Version}
	}
	if data, err := json.Marshal(t); err == nil {
		c.Answer(m, data)
	}
}
