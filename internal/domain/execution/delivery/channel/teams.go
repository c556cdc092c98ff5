package channel

import (
	"bytes"
	"net/http"
	"regexp"
	"strconv"

	"andon/internal/lib/words"
)

// maxTeamsText is the limit of each text in bytes, which keeps a message below the 28 KB that Teams accepts.
const maxTeamsText = 4000

type teamsMessage struct {
	Type        string            `json:"type"`
	Attachments []teamsAttachment `json:"attachments"`
}

type teamsAttachment struct {
	ContentType string       `json:"contentType"`
	Content     adaptiveCard `json:"content"`
}

type adaptiveCard struct {
	Schema  string          `json:"$schema"`
	Type    string          `json:"type"`
	Version string          `json:"version"`
	Body    []richTextBlock `json:"body"`
	Actions []openURLAction `json:"actions,omitempty"`
}

// richTextBlock is used instead of a TextBlock, which would read its text as Markdown.
type richTextBlock struct {
	Type    string    `json:"type"`
	Inlines []textRun `json:"inlines"`
}

type textRun struct {
	Type   string `json:"type"`
	Text   string `json:"text"`
	Weight string `json:"weight"`
}

type openURLAction struct {
	Type  string `json:"type"`
	Title string `json:"title"`
	URL   string `json:"url"`
}

// formatTeams returns a card as the Adaptive Card that a Workflows URL takes.
func formatTeams(card *Card) teamsMessage {
	content := adaptiveCard{Schema: "http://adaptivecards.io/schemas/adaptive-card.json", Type: "AdaptiveCard", Version: "1.2"}
	addText := func(text, weight string) {
		run := textRun{Type: "TextRun", Text: words.Clip(text, maxTeamsText), Weight: weight}
		content.Body = append(content.Body, richTextBlock{Type: "RichTextBlock", Inlines: []textRun{run}})
	}
	addText(card.Title, "bolder")
	if card.Text != "" {
		addText(card.Text, "default")
	}
	if card.Link != "" {
		content.Actions = []openURLAction{{Type: "Action.OpenUrl", Title: card.LinkLabel, URL: card.Link}}
	}
	attachment := teamsAttachment{ContentType: "application/vnd.microsoft.card.adaptive", Content: content}
	return teamsMessage{Type: "message", Attachments: []teamsAttachment{attachment}}
}

var teamsStatus = regexp.MustCompile(`HTTP error ([45]\d\d)`)

// findTeamsRefusal recognizes the text in which a connector reports a failure, although its status is 200. A failure
// that names no status is one of the connector's own connection to Teams.
func findTeamsRefusal(body []byte) *bodyRefusal {
	if page := findWebPage(body); page != nil {
		return page
	}
	if match := teamsStatus.FindSubmatch(body); match != nil {
		status, _ := strconv.Atoi(string(match[1])) // The pattern matches only digits.
		return &bodyRefusal{text: string(body), status: status}
	}
	if bytes.Contains(body, []byte("delivery failed")) {
		return &bodyRefusal{text: string(body), status: http.StatusBadGateway}
	}
	return nil
}
