package restrict

import (
	"strings"
	"unicode/utf8"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/order"
)

// maxShownSystemPrompt is how many characters of a reviewed system prompt are printed. The prompts of coding agents
// fill several screens, and would bury what the user has asked for.
const maxShownSystemPrompt = 120

// printPause prints a paused agent session with everything that an operator needs for a decision.
func (c *command) printPause(h *order.Hold) {
	c.Printf("%s  Filter %s has paused agent session %s (org %s). %s\n",
		h.ID, h.Correction, term.Tidy(h.Session), term.Dash(h.Org), api.DescribePauseDeadline(h, c.Now()))
	if h.Hidden {
		c.Printf("  You cannot read or allow this session. That needs a role that decides on held requests, and access to the filter's incident.\n")
		return
	}
	newSteps := 0
	for _, step := range h.Steps {
		text := step.Text
		note := ""
		if step.New {
			note = "new"
			newSteps++
		} else if step.Kind == "system" && utf8.RuneCountInString(text) > maxShownSystemPrompt {
			text = words.Shorten(strings.Join(strings.Fields(text), " "), maxShownSystemPrompt)
			note = "shortened; -o json shows all"
		}
		c.PrintTranscriptStep(step.Kind, step.Tool, text, note)
	}
	c.Printf("  %s\n", api.DescribePauseMatch(h))
	if newSteps > 1 {
		c.Printf("  Some of the new steps may have run already.\n")
	}
	if h.Reason != "" {
		c.Printf("  The detector's reason:\n    | %s\n", words.EscapeLine(h.Reason))
	}
}

func (c *command) suggestPauseDecisions(h *order.Hold) {
	if !h.Hidden {
		c.Printf("  To allow the session: %s\n", words.AllowHeld.On(h.ID))
	}
	if api.RejectionStops(h) {
		c.Printf("  To reject and stop the session: %s\n", words.RejectHeld.On(h.ID))
	} else {
		c.Printf("  To keep the session paused until the filter ends: %s\n", words.RejectHeld.On(h.ID))
	}
}
