package sink

import (
	"errors"
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"
)

// Paths at which the sink stands in for other services. Their messages are not signed.
const (
	SlackPath     = "/slack"      // and all below it
	TeamsPath     = "/teams"      // and all below it
	PagerDutyPath = "/v2/enqueue" // Events API v2
)

// check sets the type of a message, and returns the status of success and why it is not valid.
func (s *Sink) check(r *http.Request, payload []byte, q *Request) (success int, err error) {
	var m struct {
		Type       string `json:"type"`
		Text       string `json:"text"`
		RoutingKey string `json:"routing_key"`
		Action     string `json:"event_action"`
		DedupKey   string `json:"dedup_key"`
		Payload    struct {
			Summary  string `json:"summary"`
			Source   string `json:"source"`
			Severity string `json:"severity"`
		} `json:"payload"`
		Attachments []struct {
			ContentType string `json:"contentType"`
		} `json:"attachments"`
	}
	unread := json.Unmarshal(payload, &m)
	switch path := r.URL.Path; {
	case path == SlackPath || strings.HasPrefix(path, SlackPath+"/"):
		if q.Type = "slack"; m.Text == "" {
			err = errors.New("the payload has no text")
		}
		return http.StatusOK, err
	case path == TeamsPath || strings.HasPrefix(path, TeamsPath+"/"):
		q.Type = "teams"
		if m.Type != "message" || len(m.Attachments) == 0 || m.Attachments[0].ContentType != "application/vnd.microsoft.card.adaptive" {
			err = errors.New("the payload is not a message with an Adaptive Card")
		}
		return http.StatusAccepted, err
	case path == PagerDutyPath:
		switch q.Type = "pagerduty." + m.Action; {
		case m.RoutingKey == "":
			err = errors.New("the event has no routing_key")
		case m.Action == "trigger" && (m.Payload.Summary == "" || m.Payload.Source == "" || m.Payload.Severity == ""):
			err = errors.New("a trigger needs summary, source and severity")
		case m.Action != "trigger" && (m.DedupKey == "" || m.Action != "resolve" && m.Action != "acknowledge"):
			err = errors.New("event_action is trigger; or acknowledge or resolve, with a dedup_key")
		}
		return http.StatusAccepted, err
	}
	if err = s.verify(r.Header, payload, q.At); err == nil {
		err = unread
	}
	if err == nil && m.Type == "" {
		err = errors.New("the payload has no type")
	}
	if err == nil || s.AnyNotice && errors.Is(err, errSignature) && strings.HasPrefix(m.Type, "notice.") {
		q.Type = m.Type
	}
	return http.StatusNoContent, err
}
