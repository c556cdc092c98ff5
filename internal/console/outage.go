package console

import (
	"net/url"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// outageBanner is an outage with the buttons that the reader may use.
type outageBanner struct {
	*api.Outage
	Buttons   []outageButton // the first one is the next step
	CloseCase bool
	ShowCase  bool // link to the case, unless this is its page
}

type outageButton struct{ Label, Path string }

// OutageBanner returns what the template "outage" takes. caseID is the case whose page this is, if any.
func (p *page) OutageBanner(o api.Outage, caseID string) outageBanner {
	b := outageBanner{Outage: &o, ShowCase: o.Case != "" && o.Case != caseID}
	if o.Step == nil {
		return b
	}
	switch action := o.Step.Action; {
	case action.Is(words.Stop) && mayUse(p.Me, ops.CreateCorrection.Spec):
		for _, fallback := range o.Fallbacks {
			b.Buttons = append(b.Buttons, outageButton{"Fail over to " + fallback, linkToFailover(&o, fallback)})
		}
	case action.Is(words.Restore) && mayUse(p.Me, ops.StartRestoration.Spec):
		b.Buttons = []outageButton{{"Restore in stages", kinds.Correction.Link(action.ID) + "/restore"}}
	case action.Is(words.ShowRestoration):
		b.Buttons = []outageButton{{"View restoration", kinds.Restoration.Link(action.ID)}}
	case action.Is(words.ListRequests):
		b.Buttons = []outageButton{{"View requests", "/requests?model=" + url.QueryEscape(o.Model)}}
	case action.Is(words.CloseCase):
		b.CloseCase = mayUse(p.Me, ops.CloseCase.Spec)
	}
	return b
}

// linkToFailover returns the address of a short confirmation that stops a model with a fallback.
func linkToFailover(o *api.Outage, fallback string) string {
	query := url.Values{"do": {"stop"}, "model": {o.Model}, "stop_fallback": {fallback}, "reason": {o.SuggestReason()}, "short": {"1"}}
	if o.Incident != "" {
		query.Set("incident", o.Incident)
	}
	return emptyCorrectionForm + "?" + query.Encode()
}

// Tone returns the banner's class.
func (b outageBanner) Tone() string {
	switch b.State {
	case api.OutageFailing:
		return "bad"
	case api.OutageFailedOver:
		return "warn"
	case api.OutageRecovered:
		return "ok"
	}
	return ""
}

// Advice returns the sentences below the headline. Options with an action are buttons instead.
func (b outageBanner) Advice() (sentences []string) {
	if b.Step != nil && b.Step.Says != "" && (len(b.Buttons) != 1 || !b.Step.Action.Is(words.Stop)) {
		sentences = append(sentences, words.Capital(b.Step.Says)+".")
	}
	for _, hint := range b.Hints {
		if hint.Action == nil {
			sentences = append(sentences, words.Capital(hint.Says)+".")
		}
	}
	return sentences
}
