package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// correctionEvents are about corrections, and about commands that create or change several.
var correctionEvents = []declared{
	&Event[entry.CreatedBody]{Type: entry.TypeCreated, Fold: foldCreated,
		Tell: func(s *State, b entry.CreatedBody) incident.Told {
			return incident.Told{Text: b.Describe(), Refs: []string{b.Correction.ID}}
		},
		About: func(b entry.CreatedBody) Subject {
			return Subject{Inside: incidentsOf(b.Correction), Corrections: b.Replaces, Creates: []string{b.Correction.ID}}
		},
		Alert: func(s *State, e ledger.Entry, b entry.CreatedBody) []Alert {
			if b.With != "" || b.KeptBy != "" { // A command sends one alert, and a kept stop restricts nobody further.
				return nil
			}
			out := hardStops("A hard stop was applied by "+s.DoneBy(e)+": ", b.Correction)
			if u := b.Ratification; len(out) > 0 && u != nil {
				out[0].Text += " The stop needs confirmation from " + entry.OthersOf(u.Approvals, u.Approvers) + formatDeadline(u.Until) + "."
			}
			return out
		}},
	&Event[entry.ChangedBody]{Type: entry.TypeLifted, Fold: foldChanged, About: aboutChanged,
		Text: func(b entry.ChangedBody) string {
			return "lifted correction " + b.ID + b.DescribeOverride() + because(b.Reason)
		},
		Alert: func(s *State, e ledger.Entry, b entry.ChangedBody) (out []Alert) {
			if b.With == "" && e.Actor == System && b.IsUnratified() { // by the control plane itself, which loosens
				out = append(out, Alert{Event: alertevent.Overdue, Text: "Correction " + b.ID + " was lifted automatically, because it was " + b.Reason + ".", Correction: b.ID, Key: b.ID + " lapsed"})
			}
			return append(out, s.over(b.ID, "was lifted by "+s.DoneBy(e))...)
		}},
	&Event[entry.ChangedBody]{Type: entry.TypeExtended, Fold: foldChanged, About: aboutChanged,
		Text: entry.ChangedBody.Extended,
		Alert: func(s *State, e ledger.Entry, b entry.ChangedBody) []Alert {
			_, shortened := b.Shortening()
			if r := s.Correction(b.ID); r != nil && r.With == "" && shortened {
				return s.settled(r, "was shortened by "+s.DoneBy(e), false)
			} else if r != nil && r.With == "" {
				return s.settled(r, "was extended by "+s.DoneBy(e), false)
			}
			return nil
		}},
	&Event[entry.ChangedBody]{Type: entry.TypeRatified, Fold: foldChanged, About: aboutChanged,
		Text:  func(b entry.ChangedBody) string { return "confirmed correction " + b.ID + because(b.Reason) },
		Alert: alertRatified},
	&Event[entry.ChangedBody]{Type: entry.TypeExpired, Fold: foldChanged, About: aboutChanged,
		Text:  func(b entry.ChangedBody) string { return "correction " + b.ID + " expired" },
		Alert: func(s *State, _ ledger.Entry, b entry.ChangedBody) []Alert { return s.over(b.ID, "has expired") }},
	&Event[entry.ChangedBody]{Type: custody.TypeRaised, Fold: foldChanged, About: aboutChanged,
		Text: func(b entry.ChangedBody) string {
			return "stop " + b.ID + " was raised to level " + b.Level + because(b.Reason)
		},
		Alert: func(s *State, e ledger.Entry, b entry.ChangedBody) []Alert {
			return []Alert{{Event: alertevent.Pull, Text: "Stop " + b.ID + " was raised to level " + b.Level + " by " + s.DoneBy(e) + ".", Correction: b.ID}}
		}},
	&Event[entry.ChangedBody]{Type: entry.TypeShared, Fold: foldChanged, About: aboutChanged,
		Text: func(b entry.ChangedBody) string {
			return fmt.Sprintf("correction %s was changed to apply to %.6g%% of callers", b.ID, b.Share*100) + because(b.Reason)
		}},
	&Event[entry.ChangedBody]{Type: entry.TypeExcepted, Fold: foldExcepted, About: aboutChanged, Text: entry.ChangedBody.Excepted},
	&Event[entry.LinkedBody]{Type: entry.TypeLinked, Fold: foldLinked,
		About: func(b entry.LinkedBody) Subject { return Subject{Corrections: []string{b.ID}} },
		Text: func(b entry.LinkedBody) string {
			return "correction " + b.ID + " found " + words.Plural(int64(len(b.Links)), "link") + " from its callers to other callers"
		}},
	levelChangedEvent,
	reachedEvent,
	startedEvent,
	criteriaAddedEvent,
	criterionMarkedEvent,
	&Event[entry.UnlinkedBody]{Type: entry.TypeUnlinked, Fold: foldUnlinked,
		About: func(b entry.UnlinkedBody) Subject { return Subject{Corrections: []string{b.ID}} },
		Text: func(b entry.UnlinkedBody) string {
			return "correction " + b.ID + " stopped applying to callers linked by " + b.Link + because(b.Reason)
		}},
	&Event[entry.AcknowledgedBody]{Type: entry.TypeAcknowledged, Fold: foldAcknowledged,
		Mentions: func(b entry.AcknowledgedBody) mention.Refs { return mentionCorrections(b.Correction) },
		Text: func(b entry.AcknowledgedBody) string {
			return b.Who() + " acknowledged correction " + b.Correction + " (" + b.ID + ")" + because(b.Statement)
		}},
	&Event[entry.AdoptedBody]{Type: entry.TypeAdopted, Fold: foldAdopted,
		Mentions: func(b entry.AdoptedBody) mention.Refs { return mentionCorrections(idsOf(b.Corrections)...) },
		About:    func(b entry.AdoptedBody) Subject { return Subject{Inside: incidentsOf(b.Corrections...)} },
		Text: func(b entry.AdoptedBody) string {
			return "emergency order " + b.ID + " by " + b.By + " was imported into the control plane: " + entry.Listed(b.Corrections)
		},
		Alert: func(_ *State, _ ledger.Entry, b entry.AdoptedBody) []Alert {
			return hardStops("The control plane imported an emergency order by "+b.By+" that includes a hard stop: ", b.Corrections...)
		}},
	&Event[entry.RestoredBody]{Type: entry.TypeRestored, Fold: foldRestored,
		About: func(b entry.RestoredBody) Subject {
			return Subject{Inside: incidentsOf(slices.Concat(b.Reinstate, b.Change)...), Corrections: b.Corrections()}
		},
		Text: func(b entry.RestoredBody) string {
			return fmt.Sprintf("all corrections were reverted to policy revision %d (%s)", b.Revision, b.Differences()) + because(b.Reason)
		},
		Alert: func(s *State, e ledger.Entry, b entry.RestoredBody) []Alert {
			out := hardStops("A hard stop is active again, because "+s.DoneBy(e)+" reverted corrections to an earlier state: ", b.Reinstate...)
			for _, id := range b.Lift {
				out = append(out, s.over(id, "was lifted by "+s.DoneBy(e)+", who reverted corrections to an earlier state")...)
			}
			return out
		}},
	&Event[entry.MeasuredBody]{Type: entry.TypeMeasured, Fold: foldMeasured,
		About: func(b entry.MeasuredBody) Subject { return Subject{Corrections: b.Corrections} }, Text: entry.MeasuredBody.Text},
	&Event[entry.HoldBody]{Type: entry.TypeHold, Fold: foldHoldDecision, Alert: endHoldAlert,
		Mentions: func(b entry.HoldBody) mention.Refs { return mentionCorrections(b.Correction) },
		Text: func(b entry.HoldBody) string {
			return "request " + b.RequestID + ", which correction " + b.Correction + " held on gateway " + b.Gateway + ", was " + map[bool]string{true: "allowed", false: "rejected"}[b.Let] + because(b.Reason)
		}},
}

// keyEvents are about callers' keys and applications.
var keyEvents = []declared{
	&Event[entry.KeyBody]{Type: entry.TypeKey, Fold: foldKey, Tell: func(_ *State, b entry.KeyBody) incident.Told {
		return incident.Told{Text: "API key " + b.Key.ID + " was created for " + b.Key.Org, Refs: []string{b.Key.ID}}
	}},
	&Event[entry.RevokedBody]{Type: entry.TypeRevoked, Fold: foldRevoked,
		About: func(b entry.RevokedBody) Subject { return Subject{RevokedKey: b.ID} },
		Text:  func(b entry.RevokedBody) string { return "API key " + b.ID + " was revoked" + because(b.Reason) },
		Alert: func(s *State, e ledger.Entry, b entry.RevokedBody) []Alert {
			return s.revoked(e, "API key "+b.ID)
		}},
	&Event[entry.KeyRotatedBody]{Type: entry.TypeSecretRotated, Fold: foldSecretRotated,
		Text: func(b entry.KeyRotatedBody) string { return b.Describe() + because(b.Reason) }},
	keyLinkEvent,
	termsAcceptedEvent,
	&Event[entry.ReinstatedBody]{Type: entry.TypeReinstated, Fold: foldReinstated,
		Text: func(b entry.ReinstatedBody) string {
			return "the revoked API key " + b.ID + " was made valid again" + because(b.Reason)
		}},
	&Event[entry.AppBody]{Type: entry.TypeApp,
		Fold: func(s *State, e ledger.Entry, b entry.AppBody, o *order.Order) (func(), error) {
			return s.foldApp(e, o, b.Name, &AppRecord{b, e.At.UTC(), e.Actor})
		},
		Text: func(b entry.AppBody) string {
			return "application " + b.Name + " was registered for " + strings.Join(b.UseCases, ", ") + because(b.Reason)
		}},
	&Event[entry.RemovedAppBody]{Type: entry.TypeAppRemoved,
		Fold: func(s *State, e ledger.Entry, b entry.RemovedAppBody, o *order.Order) (func(), error) {
			return s.foldApp(e, o, b.Name, nil)
		},
		Text: func(b entry.RemovedAppBody) string {
			return "application " + b.Name + " was deleted" + because(b.Reason)
		}},
}

// pointEvents are about gateways.
var pointEvents = []declared{
	&Event[entry.PointBody]{Type: entry.TypeJoined, Fold: foldPoint, Text: func(b entry.PointBody) string { return "gateway " + b.Name + " joined" }},
	&Event[entry.PointBody]{Type: entry.TypeDescribed, Fold: foldPoint, Text: func(b entry.PointBody) string {
		return "gateway " + b.Name + " runs version " + cmp.Or(b.Version, "unknown") + " and serves " + cmp.Or(strings.Join(b.Models, ", "), "no model")
	}},
	&Event[entry.ModeBody]{Type: entry.TypeModeChanged, Fold: foldModeChanged, Text: entry.ModeBody.Text,
		Alert: func(_ *State, _ ledger.Entry, b entry.ModeBody) []Alert {
			if b.Usual {
				return nil
			}
			return []Alert{{Event: alertevent.Gateway, Key: b.Mode + " " + b.Name, Text: makeSentence(b.Text())}}
		}},
	&Event[entry.RecordingBody]{Type: entry.TypeRecordingChanged, Fold: foldRecordingChanged, Text: entry.RecordingBody.Text,
		Alert: func(_ *State, _ ledger.Entry, b entry.RecordingBody) []Alert {
			if b.Continues || b.Usual {
				return nil
			}
			return []Alert{{Event: alertevent.Gateway, Text: makeSentence(b.Text())}}
		}},
	&Event[entry.RemovedBody]{Type: entry.TypeRemoved, Fold: foldPointRemoved, Text: func(b entry.RemovedBody) string {
		return "gateway " + b.Name + " was deleted from the list of gateways" + because(b.Reason)
	}},
}

func aboutChanged(b entry.ChangedBody) Subject { return Subject{Corrections: []string{b.ID}} }

// HardStop reports whether a correction ends running requests.
func HardStop(c *correction.Correction) bool { return c.Level() >= 3 && c.Mode != correction.Shadow }

// hardStops returns an alert about those corrections that are hard stops, if any.
func hardStops(how string, cs ...correction.Correction) []Alert {
	hard := slices.DeleteFunc(slices.Clone(cs), func(c correction.Correction) bool { return !HardStop(&c) })
	if len(hard) == 0 {
		return nil
	}
	text := how + CorrectionWords(&hard[0]) + " (" + hard[0].ID + ")"
	if n := len(hard) - 1; n > 0 {
		text += fmt.Sprintf(" and %d more", n)
	}
	return []Alert{{Event: alertevent.Pull, Text: text + ".", Correction: hard[0].ID}}
}

// over ends the alerts about a correction that is no longer in force.
func (s *State) over(id, how string) (out []Alert) {
	r := s.Correction(id)
	if r == nil || r.With != "" { // it was applied with another stop, and had no alert of its own
		return nil
	}
	if HardStop(&r.Correction) {
		out = append(out, Alert{Event: alertevent.Pull, Text: "Correction " + id + " (" + CorrectionWords(&r.Correction) + ") " + how + ".", Correction: id, Over: true})
	}
	return slices.Concat(out, s.alertResumed(r, how), s.settled(r, how, false))
}

// revoked returns the alert about a revocation.
func (s *State) revoked(e ledger.Entry, what string) []Alert {
	return []Alert{{Event: alertevent.Revoked, Text: makeSentence(what + " was revoked by " + s.DoneBy(e))}}
}

// alertRatified alerts if the operator who ratifies had created the account of the correction's
// author, or the other way round. It also ends the alert that the ratification is overdue.
func alertRatified(s *State, e ledger.Entry, b entry.ChangedBody) (out []Alert) {
	r := s.Correction(b.ID)
	if r == nil {
		return nil
	}
	if note := s.RelationshipsWith(s.Operators[e.Actor], r.CreatedBy, e.At); note != "" && b.With == "" {
		out = append(out, Alert{Event: alertevent.Alarm, Text: "Correction " + b.ID + " was confirmed by " + s.NameOf(e.Actor) + " (" + api.NoteInWords(note) + "). Check that this is not the same person who applied it.", Correction: b.ID})
	}
	if b.With == "" {
		out = append(out, s.settled(r, "was confirmed by "+s.NameOf(e.Actor), true)...)
	}
	return out
}
