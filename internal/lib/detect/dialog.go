package detect

import (
	"fmt"
	"slices"
	"strings"
)

// The values of Config.Sees.
const (
	SeesAll    = "all"
	SeesLatest = "latest"
)

// The roles in a guard model's conversation. There is no system role, because most chat templates reject or ignore it.
const (
	roleUser      = "user"
	roleAssistant = "assistant"
)

// Limits of the conversation that a guard model gets with a text, in bytes.
const (
	maxDialog       = window / 2
	minDialog       = 256 // a smaller remainder is not filled
	messageOverhead = 16  // for the role of a message
)

// unknownPrompt stands for a prompt that is not available, because a conversation must begin with a user's message.
const unknownPrompt = "Hello."

// CheckSees checks the value of Sees.
func (c Config) CheckSees() *Error {
	if c.Sees == "" || c.Sees == SeesAll || c.Sees == SeesLatest {
		return nil
	}
	return &Error{"sees", fmt.Sprintf("unknown value %q; use all to check the whole request, or latest to check only its newest turn", c.Sees)}
}

// SeesLatest reports whether the classifier must get only the newest turn of a request.
func (c *Classifier) SeesLatest() bool { return c.config.Sees == SeesLatest }

// IsGuardModel reports whether the classifier uses a Dialog.
func (c *Classifier) IsGuardModel() bool { return c.config.Format != "" }

// Turn is a text in a conversation.
type Turn struct {
	Text     string
	ByModel  bool
	IsLatest bool // it is neither in the system prompt nor in the history
}

// Dialog is the end of a request's conversation, with alternating roles. It is immutable, and has at most 32 KiB of
// text. A nil Dialog stands for an unknown request.
type Dialog struct{ all, latest []message }

// NewDialog returns the dialog of a request, whose system prompt must come first.
func NewDialog(turns []Turn) *Dialog {
	var all, latest []message
	for _, turn := range turns {
		m := message{roleUser, turn.Text}
		if turn.ByModel {
			m.Role = roleAssistant
		}
		all = append(all, m)
		if turn.IsLatest {
			latest = append(latest, m)
		}
	}
	return &Dialog{all: keepEnd(mergeRoles(all), maxDialog), latest: keepEnd(mergeRoles(latest), maxDialog)}
}

// HasPrompt reports whether the newest turn has any text.
func (d *Dialog) HasPrompt() bool { return d != nil && len(d.latest) > 0 }

// Size returns the bytes that the dialog keeps in memory.
func (d *Dialog) Size() int {
	if d == nil {
		return 0
	}
	return measure(d.all) + measure(d.latest)
}

// selectMessages returns the part of a dialog that the classifier gets.
func (c *Classifier) selectMessages(d *Dialog) []message {
	switch {
	case d == nil || !c.IsGuardModel():
		return nil
	case c.config.judgesOneExchange():
		for i, m := range slices.Backward(d.latest) {
			if m.Role == roleUser {
				return d.latest[i:]
			}
		}
		return d.latest
	case c.SeesLatest():
		return d.latest
	}
	return d.all
}

// judgesOneExchange reports whether the guard model is made for one prompt and its response, without earlier turns.
func (c *Config) judgesOneExchange() bool {
	return c.Format == shieldGemma || c.Format == graniteGuardian && !c.usesGuardianBlock()
}

// question is one text to score, with what a guard model gets before it.
type question struct {
	earlier []message
	role    string
	text    string
}

func (q question) withText(text string) question {
	q.text = text
	return q
}

// listMessages returns a conversation that begins with the user, alternates, and ends with the text.
func (q question) listMessages() []message {
	messages := mergeRoles(slices.Concat(q.earlier, []message{{q.role, q.text}}))
	switch {
	case messages[0].Role == roleUser:
		return messages
	case len(messages) > 1:
		return messages[1:]
	}
	return []message{{roleUser, unknownPrompt}, messages[0]}
}

// mergeRoles joins consecutive messages with the same role.
func mergeRoles(messages []message) (merged []message) {
	var texts []string
	for i, m := range messages {
		texts = append(texts, m.Content)
		if i+1 == len(messages) || messages[i+1].Role != m.Role {
			merged = append(merged, message{m.Role, strings.Join(texts, "\n")})
			texts = texts[:0]
		}
	}
	return merged
}

// keepEnd returns a copy of the last messages that fit into room. A model's message gets at most half of the rest,
// which leaves room for the prompt before it.
func keepEnd(messages []message, room int) (kept []message) {
	for _, m := range slices.Backward(messages) {
		if room < minDialog {
			break
		}
		limit := room - messageOverhead
		if m.Role == roleAssistant {
			limit /= 2
		}
		m.Content = dropMiddle(m.Content, limit)
		room -= len(m.Content) + messageOverhead
		kept = append(kept, m)
	}
	slices.Reverse(kept)
	return kept
}

// dropMiddle shortens a text to limit bytes. It keeps both ends, because a long prompt has its question at one of them.
func dropMiddle(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	const gap = "\n[...]\n"
	half := limit/2 - len(gap)
	return text[:boundary(text, half)] + gap + text[boundary(text, len(text)-half):]
}

func measure(messages []message) (size int) {
	for _, m := range messages {
		size += len(m.Content) + messageOverhead
	}
	return size
}
