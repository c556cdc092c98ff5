package transcripts

import (
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// Limits of one excerpt.
const (
	maxExcerptReads = 30               // of sessions or requests
	excerptTime     = 15 * time.Second // after which no further read begins
	maxExcerptCalls = 50
)

// excerptReader finds the calls of one case's reports.
type excerptReader struct {
	*Service
	hidden   Hidden
	deadline time.Time
	begun    int // reads

	excerpt api.Excerpt
	unfound int // reports without a call
}

// ReadReportedCalls returns the tool calls that gateways have reported, and no other step. The reports are sorted
// newest first. It does not call Authorize.
func (c *Service) ReadReportedCalls(ctx context.Context, op *state.Operator, reports []CallReport) (api.Excerpt, error) {
	select {
	case c.reads <- struct{}{}:
		defer func() { <-c.reads }()
	case <-ctx.Done():
		return api.Excerpt{}, ctx.Err()
	}
	r := &excerptReader{Service: c, hidden: c.FindHidden(op), deadline: c.Cfg.Now().Add(excerptTime)}
	var sessions []correction.Session
	bySession := map[correction.Session][]CallReport{}
	for _, report := range reports {
		sessions = slicesx.AppendUnique(sessions, report.Session)
		bySession[report.Session] = append(bySession[report.Session], report)
	}
	for _, session := range sessions {
		if err := r.addSession(ctx, session, bySession[session]); err != nil {
			return api.Excerpt{}, err
		}
	}
	return r.finishExcerpt(), nil
}

// addSession adds the calls of the reports about one session.
func (r *excerptReader) addSession(ctx context.Context, session correction.Session, reports []CallReport) (err error) {
	var whole Collected
	if session.ID != "" && r.beginRead() {
		whole, err = r.CollectSession(ctx, session.Org, session.ID)
		if err != nil {
			return err
		}
	}
	calls := r.listVisibleCalls(&whole, session)
	for _, report := range reports {
		if calls.markReported(report) || !r.beginRead() {
			continue
		}
		// A session lacks its oldest steps if it is long, and a hook's check of a call that the proxy has seen too.
		single, err := r.collectRequest(ctx, report.Request, r.hidden)
		if err != nil {
			return err
		}
		ofRequest := r.listVisibleCalls(&single, session)
		atProxy := report
		atProxy.Request = calls.findProxied(ofRequest)
		if calls.markReported(atProxy) {
			continue
		}
		if !ofRequest.markReported(report) {
			r.unfound++
		}
		calls = append(calls, ofRequest...)
	}
	r.excerpt.Calls = append(r.excerpt.Calls, calls.viewMarked()...)
	return nil
}

// listVisibleCalls returns the calls that the operator may see, and notes the gaps of their transcript.
func (r *excerptReader) listVisibleCalls(all *Collected, session correction.Session) callList {
	all.conceal(r.hidden, session.ID)
	for _, gap := range all.Missing {
		r.excerpt.Missing = slicesx.AppendUnique(r.excerpt.Missing, gap)
	}
	return listCalls(slices.DeleteFunc(all.Steps, func(s order.TranscriptStep) bool { return s.Org != session.Org }))
}

// beginRead reports whether the limits allow another read, and notes a gap if they do not.
func (r *excerptReader) beginRead() bool {
	r.begun++
	if r.begun <= maxExcerptReads && r.Cfg.Now().Before(r.deadline) {
		return true
	}
	r.noteGap("the calls of older signals are left out, because reading them would take too long")
	return false
}

// noteGap adds one of the control plane's own gaps, once.
func (r *excerptReader) noteGap(why string) {
	r.excerpt.Missing = slicesx.AppendUnique(r.excerpt.Missing, api.MissingRecord{Why: why})
}

// finishExcerpt sorts and limits the calls, and says what they lack.
func (r *excerptReader) finishExcerpt() api.Excerpt {
	slices.SortStableFunc(r.excerpt.Calls, func(a, b api.MatchedCall) int { return b.At.Compare(a.At) })
	if total := len(r.excerpt.Calls); total > maxExcerptCalls {
		r.excerpt.Calls = r.excerpt.Calls[:maxExcerptCalls]
		r.noteGap(fmt.Sprintf("only the newest %d of %d matched calls are listed", maxExcerptCalls, total))
	}
	if r.unfound > 0 {
		r.noteGap("the calls of " + words.Plural(int64(r.unfound), "signal") + " were not found. They may not have been recorded, " +
			"have expired or been erased, or be need-to-know")
	}
	return r.excerpt
}
