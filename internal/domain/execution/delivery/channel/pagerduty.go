package channel

import (
	"time"

	"andon/internal/lib/blob"
	"andon/internal/lib/words"
)

// PagerDutyURL is the address of PagerDuty's Events API v2.
const PagerDutyURL = "https://events.pagerduty.com/v2/enqueue"

const (
	maxPagerDutySummary = 1000 // bytes; PagerDuty accepts 1,024 characters
	maxPagerDutyKey     = 255
)

// Urgency is a severity in PagerDuty's terms.
type Urgency string

// The urgencies, the highest first.
const (
	Critical Urgency = "critical"
	Error    Urgency = "error"
	Warning  Urgency = "warning"
	Info     Urgency = "info"
)

type pagerDutyEvent struct {
	RoutingKey string            `json:"routing_key"`
	DedupKey   string            `json:"dedup_key"`
	Action     string            `json:"event_action"`
	Client     string            `json:"client,omitempty"`
	Links      []pagerDutyLink   `json:"links,omitempty"`
	Payload    *pagerDutyPayload `json:"payload,omitempty"`
}

type pagerDutyLink struct {
	Href string `json:"href"`
	Text string `json:"text"`
}

type pagerDutyPayload struct {
	Summary   string           `json:"summary"`
	Source    string           `json:"source"`
	Severity  Urgency          `json:"severity"`
	Timestamp time.Time        `json:"timestamp"`
	Details   pagerDutyDetails `json:"custom_details"`
}

type pagerDutyDetails struct {
	Text   string `json:"text,omitempty"`
	Notice string `json:"notice,omitempty"`
}

// formatPagerDuty returns the event that opens, acknowledges or resolves the alert with the card's key.
func formatPagerDuty(card *Card, routingKey string) pagerDutyEvent {
	event := pagerDutyEvent{RoutingKey: routingKey, DedupKey: card.Key, Action: "resolve"}
	if len(card.Key) > maxPagerDutyKey {
		event.DedupKey = blob.Digest([]byte(card.Key))
	}
	if card.Resolves {
		return event
	}
	if card.Acknowledges {
		event.Action = "acknowledge"
		return event
	}
	event.Action = "trigger"
	event.Client = "Andon"
	if card.Link != "" {
		event.Links = []pagerDutyLink{{Href: card.Link, Text: card.LinkLabel}}
	}
	event.Payload = &pagerDutyPayload{
		Summary:   words.Clip(card.Title, maxPagerDutySummary),
		Source:    "andon",
		Severity:  card.Urgency,
		Timestamp: card.At,
		Details:   pagerDutyDetails{Text: card.Text, Notice: card.Notice},
	}
	return event
}
