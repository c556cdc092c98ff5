package console

import "andon/api"

// harmView says whether the harm of a case or an incident goes on. The template "harm" shows it.
type harmView struct {
	Headline string // empty unless the counts allow a conclusion
	Text     string
	Tone     string // the banner's class
}

// describeHarm returns nil if m is nil.
func describeHarm(m *api.MatchingRequests) *harmView {
	if m == nil {
		return nil
	}
	harm := &harmView{Text: m.Describe()}
	switch {
	case m.IsHarming():
		harm.Headline = "The harm goes on."
		harm.Tone = "bad"
	case m.Incomplete != "":
		harm.Tone = "warn"
	case !m.Uncontained && len(m.Corrections) > 0 && whole(m.Served) > 0: // The count alone would suggest that the corrections fail.
		harm.Text += " The active corrections would now restrict all of them."
	}
	return harm
}

// CurrentHarm says whether the incident's harm goes on. It returns nil if the control plane says nothing about that.
func (d *incidentData) CurrentHarm() *harmView {
	if d.MatchingRequests == nil && d.NoSubject {
		return &harmView{Text: api.NoSubjectText, Tone: "warn"}
	}
	return describeHarm(d.MatchingRequests)
}

// CurrentHarm says whether the case's harm goes on. It returns nil if the control plane says nothing about that.
func (d *caseData) CurrentHarm() *harmView { return describeHarm(d.MatchingRequests) }
