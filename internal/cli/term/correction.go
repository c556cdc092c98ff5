package term

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/lib/words"
	"andon/order"
)

// Draft is a correction as it is sent to the control plane, which checks its parameters.
type Draft struct {
	api.NewCorrection
	Params Params `json:"params"`
}

// Untouched adds to an error the corrections that the command did not process.
func Untouched(err error, action string, rest []string) error {
	action, _, _ = strings.Cut(action, "?")
	p, ok := err.(*Problem)
	if !ok || len(rest) == 0 {
		return err
	}
	out := *p
	if action == "extend" || action == "share" || action == "except" {
		action = "corrections " + action
	}
	out.Hint = "The command did not process " + strings.Join(rest, ", ") + ". To continue, run: andon " + action + " " + strings.Join(rest, " ")
	if hint := p.Action.CommandOr(p.Hint); hint != "" {
		out.Action = nil
		if strings.HasSuffix(hint, ".") { // A sentence can go first, so that the command stays last.
			out.Hint = hint + " " + out.Hint
		} else {
			out.Hint += " (to fix the error: " + hint + ")"
		}
	}
	return &out
}

// Corrections returns all corrections, or those in force, however many pages they take. It starts
// after the correction with the id after; "" starts at the beginning.
func (cl *Client) Corrections(ctx context.Context, all bool, after string) (api.CorrectionList, error) {
	return cl.CorrectionsLike(ctx, all, after, "", "")
}

// CorrectionsLike is Corrections with only those that contain the words in search and are of a kind. "" leaves
// either out.
func (cl *Client) CorrectionsLike(ctx context.Context, all bool, after, search, kind string) (api.CorrectionList, error) {
	q := Query(map[string]string{"q": search, "kind": kind, "after": after, "limit": "500"})
	if !all {
		q["state"] = []string{"active", "scheduled"}
	}
	var cs api.CorrectionList
	for {
		var page api.CorrectionList
		if err := cl.Do(ctx, http.MethodGet, "/corrections?"+q.Encode(), nil, nil, &page); err != nil {
			return cs, err
		}
		cs.Revision, cs.Corrections = page.Revision, append(cs.Corrections, page.Corrections...)
		if page.Next == "" {
			return cs, nil
		}
		q.Set("after", page.Next)
	}
}

// Params are the parameters of a correction in the API. The control plane validates them.
type Params = map[string]any

// StopLevel returns L3 for l3 and 3.
func StopLevel(text string) string {
	l := strings.ToUpper(text)
	if len(l) == 1 {
		l = "L" + l
	}
	return l
}

// StopWords describes whether a background job was cancelled.
func StopWords(w *order.Work) string {
	text := map[string]string{order.StopPending: "being canceled", order.StopCancelled: "canceled", order.StopEnded: "already finished", order.StopFailing: "NOT canceled",
		order.StopNoCall: "NOT canceled (the provider has no API for canceling)", order.StopCaller: "NOT canceled (requires the caller's own credential)"}[w.Stop]
	if text == "" {
		return Dash(w.Stop)
	}
	if w.Correction != "" {
		text += " by " + w.Correction
	}
	if w.Error != "" {
		text += fmt.Sprintf(" after %s: %s", words.Plural(int64(w.Attempts), "attempt"), w.Error)
	}
	return text
}

// WorksEventWords describes an event about the cancellation of background jobs.
func WorksEventWords(data []byte) string {
	var e order.WorkChanges
	if json.Unmarshal(data, &e) != nil {
		return ""
	}
	var parts []string
	for i := range e.Works {
		if w := &e.Works[i]; w.Stop != "" && w.Stop != order.StopPending {
			parts = append(parts, w.Kind+" "+w.ID+" "+StopWords(w))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return e.Gateway + ": " + strings.Join(parts, "; ")
}
