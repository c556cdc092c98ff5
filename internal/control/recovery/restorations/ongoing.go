package restorations

import (
	"time"

	"andon/internal/control/monitoring/signallog"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
	"andon/signaltype"
)

// maxLoggedKeys is how many dedup keys of the signal log one stage remembers.
const maxLoggedKeys = 100_000

// maxRenewalWait is how long an expired alert can still count after a restart. Prometheus renews alerts every minute.
const maxRenewalWait = 5 * time.Minute

// signalKey identifies a signal of the signal log across its repetitions.
type signalKey struct{ sender, source, dedup string }

// ongoing has the signals that began before a stage, and count for it as long as they go on.
type ongoing struct {
	ledger []*incident.Signal
	logged map[signalKey]*incident.Signal // nil for a signal that began during the stage, and is counted already
}

// noteRecord takes in a record of the signal log. counted says that the stage has counted it as a new signal.
func (o *ongoing) noteRecord(r *signallog.Record, counted bool) {
	key := signalKey{r.Via, r.Source, r.Dedup}
	s, known := o.logged[key]
	switch {
	case r.Dedup == "" || r.RepeatsLedger() || !known && len(o.logged) >= maxLoggedKeys:
	case counted:
		o.logged[key] = nil
	case !known:
		o.logged[key] = &incident.Signal{Type: r.Type, Severity: r.Severity, Subject: r.Subject, Weight: r.Count, Count: 1, LastAt: r.At, EndedAt: r.EndedAt}
		if r.Repeats != "" {
			o.logged[key].Count++
		}
	case s != nil:
		if len(r.Subject.Models) == 0 {
			s.Subject.Models = nil
		}
		if s.Count, s.LastAt = s.Count+1, r.At; !r.EndedAt.IsZero() {
			s.EndedAt = r.EndedAt
		}
	}
}

// each calls f for the signals as they are now. current adds what the signal log has of a signal of the ledger.
// The caller holds the core's lock.
func (o *ongoing) each(book *incident.Book, current func(*incident.Signal) *incident.Signal, f func(*incident.Signal)) {
	for _, s := range o.ledger {
		if book.Keyed(s.By, s.Source, s.Dedup) == s { // only the newest signal with a key can be ended
			f(current(s))
		}
	}
	for _, s := range o.logged {
		if s != nil {
			f(s)
		}
	}
}

// goesOn reports whether a signal from before a stage still counts for it. It has to be repeated since the stage
// began, unless it is an alert: Alertmanager repeats those only every few hours. It no longer counts once it has
// ended, or has not been received for the time that its source may be silent. started is when the control plane started.
func goesOn(s *incident.Signal, since, now, started time.Time, silence time.Duration) bool {
	end := s.EndedAt
	if s.Type == signaltype.AlertFiring && s.Expires() && end.After(since) && s.LastAt.Before(started) {
		// Nobody could renew the alert while the control plane was down, so its sender gets the time again.
		end = timex.Later(end, started.Add(min(end.Sub(s.LastAt), maxRenewalWait)))
	}
	switch {
	case !end.IsZero() && !end.After(now), now.Sub(s.LastAt) > silence:
		return false
	case s.Type == signaltype.AlertFiring: // a watchdog always fires, and would hold every stage
		return s.Severity != incident.Sev4 || len(s.CertainModels()) > 0
	}
	return s.Count > 1 && !s.LastAt.Before(since)
}
