package changes

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// reportFaultyResponses opens a case for each faulty version with which a provider has responded since the last call.
func (c *Service) reportFaultyResponses(ctx context.Context, v *versions) error {
	var signals []casework.Incoming
	var now time.Time
	c.View(func(s *state.State) {
		now = c.Cfg.Now()
		for _, e := range c.fleet.ListFaultyResponses(s, nil, v.checked) {
			if !e.IsExempt && !isInStage(s, &e) && !isKnownAndWithheld(s, &e) {
				signals = append(signals, casework.Incoming{SignalSpec: describeFaultyResponse(s, &e)})
			}
		}
	})
	if len(signals) == 0 {
		v.checked = now
		return nil
	}
	received, err := c.Inbox.Receive(ctx, core.System, signals, nil)
	if err != nil {
		return err
	}
	v.checked = now
	return errors.Join(slicesx.Map(received, func(r casework.Received) error { return r.Err })...)
}

// isInStage reports whether the response belongs to a stage that is still open. Its restoration then raises the alert.
func isInStage(s *state.State, e *fleet.Exposure) bool {
	for _, r := range s.Restorations.Live() {
		if r.Stage() != nil && !e.Sighting.StagedAt.Before(r.Count.Since) && s.Book().Root(r.Incident) == s.Book().Root(e.Fault.Incident) {
			return true
		}
	}
	return false
}

// isKnownAndWithheld reports whether a stop withholds the response, and the provider already responded so before the
// eval was created. An alias that moves to a stopped version afterwards is news, because its callers lose the model.
func isKnownAndWithheld(s *state.State, e *fleet.Exposure) bool {
	return e.IsWithheld && !e.Sighting.MovedAt.After(s.Evaluations.Get(e.Fault.Eval).At)
}

// describeFaultyResponse returns the signal for a faulty response. It has the marking of the eval that the version failed.
func describeFaultyResponse(s *state.State, e *fleet.Exposure) incident.SignalSpec {
	view := e.View(s)
	in := s.Book().Incident(e.Fault.Incident)
	marking := cmp.Or(s.Book().Root(in.ID).Marking, in.Marking)
	ofFile := in.MarkingOf(in.Attachment(s.Evaluations.Get(e.Fault.Eval).Attachment).Entry)
	if ofFile != nil && ofFile.Need != nil {
		marking = ofFile
	}
	seen := e.Sighting
	advice := "Stop the version that gateways ask for, or pin the model to a version that the provider does not change."
	if e.IsWithheld {
		advice = "A stop withholds these responses, so their callers are refused or get a fallback. Pin the model to a version that is not stopped, or stop the version that gateways ask for."
	}
	if e.IsMislabeled() {
		advice = "The provider has served what it was asked for. Stop the faulty version, correct upstream_model, and reload the configuration."
	}
	return incident.SignalSpec{
		Type:     signaltype.ModelFaultyVersion,
		Source:   "provider",
		Severity: incident.Sev2,
		Title:    words.Clip("Model "+seen.Model+" responds with the faulty version "+e.Version, incident.MaxName-len("…")),
		Text:     view.Says + "\n" + advice,
		Subject:  incident.Subject{Models: []string{seen.Model}},
		Dedup:    fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendln(nil, seen.Model, seen.Version, seen.Name, seen.MovedAt.Unix()))),
		Marking:  marking,
	}
}
