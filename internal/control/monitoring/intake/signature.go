package intake

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// Tolerance is how far a webhook's timestamp may be from the clock, as in the providers' SDKs.
const Tolerance = 5 * time.Minute

// Verify checks a request that is signed as Standard Webhooks 1.0, with any of the keys. Its error
// says what to change.
func Verify(keys [][]byte, h http.Header, body []byte, now time.Time) error {
	for _, name := range []string{"webhook-id", "webhook-timestamp", "webhook-signature"} {
		if h.Get(name) == "" {
			return fmt.Errorf("the webhook has no %s header, so check that your proxy forwards it", name)
		}
	}
	seconds, err := strconv.ParseInt(h.Get("webhook-timestamp"), 10, 40)
	if err != nil {
		return errors.New("the webhook-timestamp header must be a Unix time in seconds")
	}
	signs := func(key []byte) bool {
		verifier, err := standardwebhooks.NewWebhookRaw(key)
		return err == nil && verifier.VerifyIgnoringTimestamp(body, h) == nil
	}
	if !slices.ContainsFunc(keys, signs) {
		return errors.New("the webhook-signature header matches no configured secret, so check the secret and that no proxy changes the body")
	}
	if max(now.Unix()-seconds, seconds-now.Unix()) > int64(Tolerance/time.Second) {
		return fmt.Errorf("the webhook was signed at %s but arrived at %s, so either it is a replay or a clock is wrong by more than %.0f minutes",
			time.Unix(seconds, 0).UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339), Tolerance.Minutes())
	}
	return nil
}

// deliveries remembers the webhook-id of stored events for as long as their timestamps are accepted,
// so that a replay writes nothing. After a restart, the signal's dedup_key makes it a repetition.
type deliveries struct {
	mu           sync.Mutex
	since        time.Time
	recent, past map[string]bool
}

func (d *deliveries) has(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.recent[id] || d.past[id]
}

func (d *deliveries) add(id string, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.recent == nil || now.Sub(d.since) > 2*Tolerance {
		d.since, d.recent, d.past = now, map[string]bool{}, d.recent
	}
	d.recent[id] = true
}
