package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state/mention"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/ledger"
	"andon/order"
)

type authorityState struct {
	acts                      paged.Map[string, PendingAct]
	asked                     paged.List[listedApproval] // in the order of their entries
	ended                     paged.Map[string, []int]   // the positions of ended requests, by makeEndedKey
	ActNumbers, reviewNumbers incident.Numbering
	Reviews                   map[string]*api.Review
	Reviewed                  []string // ids, in the order of opening
	executing                 executing
	carried                   paged.List[executing] // in the order of their entries
}

var authorityEvents = []declared{
	&Event[entry.RuledBody]{Type: entry.TypeRuled, Fold: foldRuled,
		Mentions: func(b entry.RuledBody) mention.Refs { return mentionCorrections(b.ID) },
		Text:     entry.RuledBody.Text},
	&Event[entry.OverdueBody]{Type: entry.TypeOverdue, Fold: foldOverdue,
		Mentions: func(b entry.OverdueBody) mention.Refs { return mentionCorrections(b.ID) },
		Text:     entry.OverdueBody.Text,
		Alert: func(_ *State, _ ledger.Entry, b entry.OverdueBody) []Alert {
			return []Alert{{Event: alertevent.Overdue, Text: makeSentence(b.Text()), Correction: b.ID, Alarm: true}}
		}},
	&Event[entry.AskedBody]{Type: entry.TypeAsked, Fold: foldAsked,
		Mentions: func(b entry.AskedBody) mention.Refs { return mention.Refs{Opens: b.ID, Subjects: b.SubjectIDs()} },
		About:    func(b entry.AskedBody) Subject { return Subject{Approval: b.ID} }, Alert: alertAsked,
		Text: entry.AskedBody.Text},
	answer(entry.TypeGiven, "approved"), answer(entry.TypeDeclined, "declined"), answer(entry.TypeRetracted, "withdrawn"),
	outcome(entry.TypeCarried, "was approved and applied", agreedByRelated), outcome(entry.TypeFailed, "can no longer be applied", nil),
	outcome(entry.TypeLapsed, "was not approved in time", func(s *State, _ ledger.Entry, b entry.EndedBody) []Alert {
		p := s.Approval(b.ID)
		if p == nil {
			return nil
		}
		return []Alert{{Event: alertevent.Overdue, Text: "Approval request " + b.ID + ", in which " + s.NameOf(p.By) + " asked to " + s.AsksTo(&p.AskedBody) + ", was not approved in time.", About: b.ID, Alarm: true}}
	}),
	&Event[entry.BreakGlassBody]{Type: entry.TypeGlass, Fold: foldBreakGlass,
		Mentions: func(b entry.BreakGlassBody) mention.Refs {
			return mention.Refs{Subjects: append([]string{b.Subject}, b.Subjects...), Command: true}
		},
		Text: entry.BreakGlassBody.Text,
		Alert: func(s *State, e ledger.Entry, b entry.BreakGlassBody) []Alert {
			return []Alert{{Event: alertevent.Glass, Text: "Operator " + s.NameOf(e.Actor) + " used break-glass to bypass the approval rules and " + s.AsksTo(b.Asked()) + ".", Detail: b.Says, Alarm: true,
				Subjects: b.Asked().SubjectIDs()}}
		}},
	&Event[entry.ReviewedBody]{Type: entry.TypeReviewed, Fold: foldReviewed,
		Mentions: func(b entry.ReviewedBody) mention.Refs { return mention.Refs{Review: b.ID} },
		Text: func(b entry.ReviewedBody) string {
			return "review " + b.ID + " found that the action was " + strings.ReplaceAll(b.Finding, "_", " ") + because(b.Statement)
		}},
	&Event[entry.ReviewDueBody]{Type: entry.TypeReviewDue, Fold: foldReviewDue,
		Mentions: func(b entry.ReviewDueBody) mention.Refs { return mention.Refs{Review: b.ID} },
		Text: func(b entry.ReviewDueBody) string {
			return "review " + b.ID + " of a hard stop or a use of break-glass became overdue"
		},
		Alert: func(s *State, _ ledger.Entry, b entry.ReviewDueBody) []Alert {
			v := s.Authority.Reviews[b.ID]
			if v == nil || !HasReviewer(s, v) {
				return nil
			}
			what := v.Says // of a hard stop: CorrectionWords
			if v.Of != "pull" {
				what = s.NameOf(v.By) + " used break-glass"
			}
			return []Alert{{Event: alertevent.Overdue, Text: "Review " + b.ID + " is overdue. Another operator must decide whether this action was justified: " + what + ".", About: b.ID, Alarm: true}}
		}},
}

func answer(kind, how string) declared {
	return &Event[entry.AnsweredBody]{Type: kind, Fold: foldAnswered,
		Mentions: func(b entry.AnsweredBody) mention.Refs { return mention.Refs{Continues: b.ID} },
		About:    func(b entry.AnsweredBody) Subject { return Subject{Approval: b.ID} },
		TextAt: func(s *State, e ledger.Entry, b entry.AnsweredBody) string {
			if kind == entry.TypeGiven {
				return "approval request " + b.ID + " was " + how + tally(s, b.ID, e) + because(b.Reason)
			}
			return "approval request " + b.ID + " was " + how + because(b.Reason)
		},
		Alert: func(s *State, e ledger.Entry, b entry.AnsweredBody) []Alert {
			if kind == entry.TypeGiven || s.isAboutExerciseFiling(b.ID) {
				return nil
			}
			return []Alert{{Event: alertevent.Approval, Text: "Approval request " + b.ID + " was " + how + " by " + s.NameOf(e.Actor) + ".", Key: b.ID, Over: true}}
		}}
}

func outcome(kind, how string, alert func(*State, ledger.Entry, entry.EndedBody) []Alert) declared {
	return &Event[entry.EndedBody]{Type: kind, Fold: foldEnded,
		Mentions: func(b entry.EndedBody) mention.Refs { return mention.Refs{Continues: b.ID} },
		About:    func(b entry.EndedBody) Subject { return Subject{Approval: b.ID} },
		Text:     func(b entry.EndedBody) string { return "approval request " + b.ID + " " + how + because(b.Why) },
		Alert: func(s *State, e ledger.Entry, b entry.EndedBody) (out []Alert) {
			if s.isAboutExerciseFiling(b.ID) {
				return nil
			}
			if alert != nil {
				out = alert(s, e, b)
			}
			if !b.Overdue {
				out = append(out, Alert{Event: alertevent.Approval, Text: "Approval request " + b.ID + " " + how + ".", Key: b.ID, Over: true})
			}
			return out
		}}
}

// Ratified is a Ruling with the ratifications so far.
type Ratified struct {
	entry.Ratification
	By      []string // operators whose ratification counts
	Notes   []string // on those whose account the author has recently created
	Overdue bool
	Told    bool // operators were told that it is needed

	asker string    // operator whose later change made it necessary; "": the author
	asked time.Time // when that was

	// onlyForRaise means that the stop needed no more confirmations before its level was raised, so it never lapses.
	onlyForRaise bool
}

// Since returns when the ratification became necessary.
func (r *Record) Since() time.Time {
	if r.Ratification != nil && !r.Ratification.asked.IsZero() {
		return r.Ratification.asked
	}
	return r.Created()
}

// Pending reports whether ratifications are missing.
func (r *Ratified) Pending() bool { return r != nil && len(r.By) < r.Approvals }

// Created returns when a correction was accepted.
func (r *Record) Created() time.Time { return r.History[0].At }

// Lapsed reports whether the correction has ended because it was not ratified in time.
func (r *Record) Lapsed() bool {
	last := r.History[len(r.History)-1]
	lift := entry.ChangedBody{Reason: last.Reason, Unratified: r.unratified}
	return r.LiftRecorded() && last.By == System && lift.IsUnratified()
}

// SeenByOthers reports whether an operator other than its author has ratified it.
func (r *Record) SeenByOthers() bool {
	return slices.ContainsFunc(r.History, func(h api.Change) bool { return h.Action == "ratified" && h.By != r.CreatedBy })
}

func foldRuled(s *State, e ledger.Entry, b entry.RuledBody, _ *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if r == nil || r.Ratification == nil {
		return nil, fmt.Errorf("correction %q needs no confirmation: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		r.Ratification.Ratification = b.Ratification
		r.Ratification.keepRaisedStop()
		s.index(r)
	}, nil
}

func foldOverdue(s *State, e ledger.Entry, b entry.OverdueBody, _ *order.Order) (func(), error) {
	r := s.Correction(b.ID)
	if r == nil || !r.Ratification.Pending() {
		return nil, fmt.Errorf("correction %q needs no confirmation: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		r.Ratification.Overdue = true
		s.index(r)
	}, nil
}

// RuledBy returns the operators whose ratification of a correction counts.
func (r *Record) RuledBy() []string {
	if r.Ratification == nil {
		return nil
	}
	return r.Ratification.By
}

// An approved command has an outcome like any other command: the revision that it made, the
// corrections that it changed, and where they are enforced.

// executing is an approved command whose entries are being applied.
type executing struct {
	act         string // the ID of its approval request
	from, until uint64 // its first and last entry
}

// executed stores the outcome of an approved command if e is one of its entries.
func (s *authorityState) executed(e ledger.Entry, o *order.Order) {
	c := s.executing
	if c.act == "" || o == nil || e.Seq > c.until {
		return
	}
	p := paged.Get(&s.acts, c.act)
	p.Revision = o.Revision
	for i := range o.Put {
		p.Corrections = append(p.Corrections, o.Put[i].ID)
	}
	p.Corrections = append(p.Corrections, o.Drop...)
	p.Corrections = slicesx.SortUnique(p.Corrections)
}
