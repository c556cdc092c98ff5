package core

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/credential"
)

const (
	maxAlarms = 100 // that wait to be written to the ledger
)

// raised holds alarms until the background loop writes them to the ledger, so that raising
// an alarm never waits for the ledger.
type raised struct {
	mu sync.Mutex
	at map[entry.RaisedBody]time.Time // when each was last raised; the key has no detail
	of map[string]string              // its detail, by text
}

// Alarm reports a fault that a person has to look at: in the log, in the metrics, and by an
// entry that sends alerts. args are pairs of a name and a value, as for slog. Alarms that
// differ only in "error" or "detail" count as the same alarm. It may be called while any
// lock but its own is held. The text identifies the alarm, so add a reworded text to entry.RewordAlarm.
func (c *Core) Alarm(text string, args ...any) {
	c.Sound(text, args...)
	detail := ""
	for i := 0; i+1 < len(args); i += 2 {
		switch name := fmt.Sprint(args[i]); name {
		case "error", "detail":
			detail = fmt.Sprint(args[i+1])
		default:
			text += fmt.Sprintf(", %s %v", strings.ReplaceAll(name, "_", " "), args[i+1])
		}
	}
	cut := func(s string) string { return strings.ToValidUTF8(s[:min(len(s), MaxTrouble)], "") }
	c.raised.mu.Lock()
	defer c.raised.mu.Unlock()
	b := entry.RaisedBody{Text: cut(text)}
	if _, known := c.raised.at[b]; !known && len(c.raised.at) >= maxAlarms {
		return // the log has it
	}
	if c.raised.at == nil {
		c.raised.at, c.raised.of = map[entry.RaisedBody]time.Time{}, map[string]string{}
	}
	c.raised.at[b], c.raised.of[b.Text] = c.Cfg.Now(), cut(detail)
}

// Sound logs and counts an alarm that has a ledger entry of its own.
func (c *Core) Sound(text string, args ...any) {
	c.Log.Error("ALARM: "+text, args...)
	c.Metrics.alarms.Inc()
}

// RaisedAlarms drafts entries for alarms that are not in the ledger, or were last written
// long ago (see state.AlarmAgain).
func (c *Core) RaisedAlarms(s *state.State) (out []Draft) {
	c.raised.mu.Lock()
	defer c.raised.mu.Unlock()
	for b, at := range c.raised.at {
		if said := s.Alert.Raised[entry.RewordAlarm(b.Text)]; said.IsZero() || !at.Before(said.Add(state.AlarmAgain)) {
			b.Detail = c.raised.of[b.Text]
			out = append(out, Draft{entry.TypeAlarmRaised, b})
		} else {
			delete(c.raised.at, b)
			delete(c.raised.of, b.Text)
		}
	}
	slices.SortFunc(out, func(a, b Draft) int {
		return strings.Compare(a.Body.(entry.RaisedBody).Text, b.Body.(entry.RaisedBody).Text)
	})
	return out
}

// Bounds of what the ledger stores about gateways.
const (
	MaxTrouble = 500 // bytes of a detail
)

const (
	ActWithdrawCA = "withdraw a certificate authority" // needs a step-up from everyone, see Irreversible
)

// Issuer returns the CA that issues a gateway's certificate. knows reports whether the
// gateway trusts the CA with a fingerprint: it never gets a certificate from one that it
// does not trust.
func (j *Joining) Issuer(s *state.State, now time.Time, knows func(string) bool) *credential.CA {
	n, next := s.CA.Next, j.CA.Next()
	if n == nil || next == nil || now.Before(n.IssuesFrom) || !knows(n.Authority) {
		return j.CA.Current()
	}
	return next
}
