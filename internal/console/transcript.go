package console

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/wire/step"
	"andon/order"
)

// Limits of the transcript on a session's page. The command line has none.
const (
	maxShownSteps     = 2000
	maxShownStepBytes = 32 << 10
)

// transcriptCard is the transcript on the page of an agent session, or the form that asks for it.
type transcriptCard struct {
	Incidents        []api.IncidentRow // the open ones
	Incident, Reason string
	Wrong            string // why the form was not accepted
	Approval         string // ID of the request that has to be approved first

	IsRead   bool
	Calls    []stepView // tool calls and their results
	Messages []stepView // all other steps
	Earlier  int        // number of steps that are not shown
	Folded   int        // number of steps that only repeat earlier ones
	Gaps     []string
}

// newTranscriptCard returns the form, and the transcript if the reader has sent the form. A transcript is only ever
// the response to a POST, so no link, reload in the background or cache can read it.
func (v *visit) newTranscriptCard(session *api.Agent) (*transcriptCard, error) {
	open, err := fetchIfAllowed(v, ops.Call(ops.ListIncidents).With("open", "true").With("kind", "all"))
	if err != nil {
		return nil, err
	}
	card := &transcriptCard{Incidents: open.Incidents, Incident: v.trimmedField("incident"), Reason: v.trimmedField("reason")}
	if v.r.Method != http.MethodPost {
		card.Incident = v.findIncidentOfSession(session, open.Incidents)
		return card, nil
	}
	read := api.TranscriptRead{Session: session.ID, Org: session.Org, Incident: card.Incident, Reason: card.Reason}
	transcript, err := fetch(v, ops.Send(ops.ReadTranscript, read))
	if waiting, isWaiting := errors.AsType[*client.Waiting](err); isWaiting {
		card.Approval = waiting.Approval.ID
	} else if p := unanswerable(err); p != nil {
		card.Wrong = explained(p)
	} else if err != nil {
		return nil, err
	} else {
		card.setTranscript(&transcript, session.ID)
	}
	return card, nil
}

// findIncidentOfSession returns the ID of an incident that names the session or has one of its corrections, or "". Any
// other incident would be a wrong justification in the audit log.
func (v *visit) findIncidentOfSession(session *api.Agent, open []api.IncidentRow) string {
	for i := range open {
		subject := &open[i].Subject
		if slices.Contains(subject.Sessions, session.ID) && (len(subject.Orgs) == 0 || slices.Contains(subject.Orgs, session.Org)) {
			return open[i].ID
		}
	}
	for _, id := range session.Corrections {
		c, err := fetch(v, ops.Call(ops.GetCorrection, id))
		if err == nil && c.Incident != "" && len(c.Scope.Sessions) > 0 {
			return c.Incident
		}
	}
	return ""
}

func (card *transcriptCard) setTranscript(t *api.Transcript, session string) {
	card.IsRead = true
	card.Gaps = slicesx.Map(t.Missing, api.MissingRecord.DescribeTranscriptGap)
	var shown []int
	for i := range t.Steps {
		if !t.Steps[i].Repeated {
			shown = append(shown, i)
		}
	}
	card.Folded = len(t.Steps) - len(shown)
	if len(shown) > maxShownSteps {
		shown = shown[len(shown)-maxShownSteps:]
		card.Earlier = shown[0]
	}
	for _, i := range shown {
		view := newStepView(&t.Steps[i], session)
		view.Number = i + 1
		if kind := step.Kind(view.Kind); kind == step.ToolCall || kind == step.ToolResult {
			card.Calls = append(card.Calls, view)
		} else {
			card.Messages = append(card.Messages, view)
		}
	}
}

// newStepView returns a step for the page of a session, which may have started the step's own session.
func newStepView(s *api.TranscriptStep, session string) stepView {
	text := strings.ToValidUTF8(s.Text[:min(len(s.Text), maxShownStepBytes)], "")
	view := stepView{Kind: s.Kind, Tool: s.Tool, Text: text, Omitted: len(s.Text) - len(text)}
	view.Rules = s.ListRules()
	view.Repeats = api.DescribeRepeats(1, s.Times)
	view.Source = s.At.UTC().Format(time.TimeOnly) + " UTC, " + s.Request
	if s.Session != session {
		view.Source += ", in " + api.Short(s.Session)
	}
	if s.Outcome != order.OutcomeServed {
		request := requestRow{Outcome: s.Outcome}
		view.Outcome = "Request " + strings.ToLower(request.Badge().Label)
	}
	return view
}
