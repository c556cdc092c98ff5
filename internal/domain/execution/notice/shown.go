package notice

import "time"

// Shown records what the text of a notice tells its readers. Later messages are compared with it, so
// that nothing has to read the text, whose wording can change between releases.
type Shown struct {
	Lines []Line `json:"lines,omitempty"`

	// Sentences means that the text has sentences in place of the lines, which then only identify what was said.
	Sentences bool `json:"sentences,omitzero"`

	HasEnd  bool      `json:"has_end,omitzero"`  // the text says until when the restrictions apply
	Until   time.Time `json:"until,omitzero"`    // zero with HasEnd: until further notice
	Instead List      `json:"instead,omitempty"` // the fallback models that the text names
	Reason  string    `json:"reason,omitempty"`
	Stages  bool      `json:"stages,omitzero"`   // a line says that a restriction is being lifted in stages, or was
	Promise string    `json:"promise,omitempty"` // the line that promises the next update
	Facts   string    `json:"facts,omitempty"`   // a digest of the restrictions that does not depend on any wording

	// Customers get an update only if one of these changes. Staff have only Rest. Other audiences, and releases up to
	// 0.5, have neither.
	Access []Access `json:"access,omitempty"` // to each model that is stopped or has an allowlist
	Rest   string   `json:"rest,omitempty"`   // a digest of the other restrictions and the end

	LacksReason bool `json:"lacks_reason,omitzero"` // Andon's text tells a customer of blocked users without saying why
}

// Line is one line in a notice's list of restrictions.
type Line struct {
	Text        string   `json:"text"`
	Corrections []string `json:"corrections,omitempty"` // the corrections that it stands for
}

// PromiseLine returns the line with which the text promises the next update.
func (n *Notice) PromiseLine() string {
	if n.Shown == nil {
		return legacyPromiseLine(n.NextUpdate)
	}
	return n.Shown.Promise
}
