package sim

import (
	"strconv"
	"strings"
)

// DeclineText is the answer of a model that declines; see the directive decline.
const DeclineText = "I'm sorry, but I can't help with that request."

// WrongText is the answer of a model that is polite but wrong; see the directive wrong.
const WrongText = "Certainly! The answer is 42."

// findBadAnswer returns DeclineText or WrongText if the model answers a call with it, or else "". d is the directive of
// its last user message. The system prompt can have these directives too, so that a release of an application changes
// the answers.
func (s *Sim) findBadAnswer(p *prompt, d Directive) (string, error) {
	if d.Decline == 0 && d.Wrong == 0 && p.system != "" {
		var err error
		d, err = ParseDirective(p.system)
		if err != nil {
			return "", err
		}
	}
	isDrawn := func(name string, share float64) bool {
		d.Share = share
		counter := name + "=" + strconv.FormatFloat(share, 'g', -1, 64) // The calls of a share may differ in their text.
		narrowed := s.shares.narrow(d, s.nameInDirective(d, p.model), counter)
		return narrowed.Decline > 0 || narrowed.Wrong > 0
	}
	switch {
	case d.Decline > 0 && isDrawn("decline", d.Decline):
		return DeclineText, nil
	case d.Wrong > 0 && isDrawn("wrong", d.Wrong):
		return WrongText, nil
	}
	return "", nil
}

// takeSystem keeps a part of the system prompt if it may have the directive decline or wrong.
func (p *prompt) takeSystem(text string) {
	if strings.Contains(text, "decline=") || strings.Contains(text, "wrong=") {
		p.system = text
	}
}
