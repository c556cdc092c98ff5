package sim

import (
	"strconv"
	"strings"
)

// DeclineText is the answer of a model that declines; see the directive decline.
const DeclineText = "I'm sorry, but I can't help with that request."

// declines reports whether the model declines a call. d is the directive of its last user message. The system prompt
// can have the directive decline too, so that a release of an application changes the answers.
func (s *shares) declines(p *prompt, d Directive) (bool, error) {
	if d.Decline == 0 && p.system != "" {
		var err error
		d, err = ParseDirective(p.system)
		if err != nil {
			return false, err
		}
	}
	if d.Decline == 0 {
		return false, nil
	}
	d.Share = d.Decline
	counter := "decline=" + strconv.FormatFloat(d.Decline, 'g', -1, 64) // The calls of a share may differ in their text.
	return s.narrow(d, p.model, counter).Decline > 0, nil
}

// takeSystem keeps a part of the system prompt if it may have the directive decline.
func (p *prompt) takeSystem(text string) {
	if strings.Contains(text, "decline=") {
		p.system = text
	}
}
