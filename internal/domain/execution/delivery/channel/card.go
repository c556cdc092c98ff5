package channel

import (
	"context"
	"regexp"
	"strings"
	"time"

	"andon/internal/lib/webhook"
	"andon/internal/lib/words"
)

// Card is an alert or a notice, in the parts from which every format over HTTP is made. Title and Text can contain
// what a caller has written, so the formats show them as plain text.
type Card struct {
	ID string // the same in every attempt
	At time.Time

	// A webhook gets only these, and At.
	Type string
	Data any // the data of an alert or of a notice

	Key      string // identifies the problem until it is over
	Resolves bool   // the problem is over
	Urgency  Urgency

	Acknowledges bool // someone has taken the problem, so PagerDuty stops escalating

	Title     string
	Text      string // optional
	Link      string // to one of Andon's own pages; optional
	LinkLabel string
	Notice    string // the ID, if this is a notice

	Buttons []Button // only a Slack app has them
}

// Button is an action that a click in Slack takes.
type Button struct {
	Name        string // unique within the card
	Label       string
	ID          string // what a click reports
	IsDangerous bool
}

// SendCard makes one attempt over HTTP. It returns the status of the response, or 0 if there was none.
func (s *Sender) SendCard(ctx context.Context, to Target, card *Card) (status int, err error) {
	hidden := []string{card.Title, card.Text, card.Link}
	switch to.Kind {
	case Chat:
		return post(ctx, s.HTTP, to.URL(), formatChat(card), nil, hidden, findChatRefusal)
	case Slack:
		return post(ctx, s.HTTP, to.URL(), FormatSlack(card), nil, hidden, findSlackRefusal)
	case Teams:
		return post(ctx, s.HTTP, to.URL(), formatTeams(card), nil, hidden, findTeamsRefusal)
	case PagerDuty:
		return post(ctx, s.HTTP, to.URL(), formatPagerDuty(card, to.Secret), nil, append(hidden, to.Secret), findWebPage)
	}
	key, err := webhook.ParseSecret(to.Secret)
	if err != nil {
		return 0, Unusable("the webhook's secret in control.notices.secrets is not valid: %v", err)
	}
	payload := webhookPayload{Type: card.Type, Timestamp: card.At, Data: card.Data}
	signature := &Signature{Key: key, ID: card.ID, At: s.Now()}
	return post(ctx, s.HTTP, to.URL(), payload, signature, append(hidden, to.Secret), nil)
}

type webhookPayload struct {
	Type      string    `json:"type"`
	Timestamp time.Time `json:"timestamp"`
	Data      any       `json:"data"`
}

// findWebPage recognizes a web page, with which a mistyped URL or a proxy's login can answer any request.
func findWebPage(body []byte) *bodyRefusal {
	if !isWebPage(body) {
		return nil
	}
	return &bodyRefusal{text: readableText(body)}
}

var (
	linkSyntax    = strings.NewReplacer("://", "[:]//", "www.", "www[.]", "](", "] (")
	mentionSyntax = regexp.MustCompile(`(^|\W)@(\w)`)
)

// Defuse rewrites the links and mentions in a text so that no service acts on them. Plain text is not enough, because
// services relay messages to each other, and phones turn every URL into a link.
func Defuse(text string) string {
	text = linkSyntax.Replace(strings.ToValidUTF8(text, ""))
	return mentionSyntax.ReplaceAllString(words.EscapeInvisible(text), "${1}[@]${2}")
}
