package console

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/domain/execution/values"
	"andon/internal/lib/words"
)

// correctionSummary describes a previewed request. It has no access to the form, so it can only say what will be sent.
type correctionSummary struct {
	api.NewCorrection
	Digest       string
	Preview      *api.Preview
	Lift         api.AuthorityAnswer
	Lists        []api.List
	Lacking      []string            // gateways that have not loaded the lists, and so cannot count their callers
	Refusal      string              // why the correction cannot be applied
	NeedsConsent bool                // the operator first has to accept what an endpoint enforces instead
	Further      []api.NewCorrection // the blocks for further organizations
	now          time.Time
}

func (s *correctionSummary) asCorrection() *correction.Correction {
	c := &correction.Correction{Kind: s.Kind, Params: s.Params, Scope: s.Scope, Except: s.Except, Mode: s.Mode, Share: s.Share, Quiet: s.Quiet, Fallback: s.Fallback}
	if s.Preview != nil && s.Preview.Prompt != nil && c.Params.Filter != nil {
		c.Params.Filter = new(*c.Params.Filter)
		c.Params.Filter.Exact = s.Preview.Prompt.Exact
	}
	return c
}

// GoodFaith returns the assurance that an operator reads before a stop. It is empty for other corrections.
func (s *correctionSummary) GoodFaith() string {
	if s.Kind != correction.Stop || s.asCorrection().IsFailover() {
		return ""
	}
	return authority.GoodFaith
}

// Button returns the label of the final button. It names the decision for a stop of an agent, and for a
// filter that blocks a prompt with common text.
func (s *correctionSummary) Button() string {
	c := s.asCorrection()
	if c.StopsAgents() && !s.Shadow() {
		return "Stop " + c.NameAgents()
	}
	p := s.Preview.Prompt
	if p.OffersCommon() && p.Exact && s.Params.Filter.Action == "block" && !s.Shadow() {
		return "Block identical prompts only"
	}
	return s.Label()
}

// hasChosenFallback reports whether the correction is a stop whose callers all get the fallback that the operator chose.
func (s *correctionSummary) hasChosenFallback() bool {
	return s.Fallback != "" && s.ServedInstead() == s.Fallback
}

// FallbackBesideLabel returns the model that serves the requests instead, unless the label already names it.
func (s *correctionSummary) FallbackBesideLabel() string {
	if s.asCorrection().IsFailover() && s.hasChosenFallback() {
		return ""
	}
	return s.ServedInstead()
}

// NameAgents returns "this agent" or "these agents" if the correction applies only to them.
func (s *correctionSummary) NameAgents() string { return s.asCorrection().NameAgents() }

// Shadow reports whether the correction only counts requests.
func (s *correctionSummary) Shadow() bool { return s.Mode == correction.Shadow }

// Label names the action and its values.
func (s *correctionSummary) Label() string {
	return words.Capital(s.asCorrection().DescribeInContext(s.Preview.ListSize, s.Preview.Context).Imperative)
}

// Duration returns "for 4 hours" or "until lifted".
func (s *correctionSummary) Duration() string {
	switch d := time.Duration(s.For); {
	case d == 0:
		return "until lifted"
	case d%time.Hour == 0 && d <= 48*time.Hour:
		return "for " + words.Plural(int64(int(d/time.Hour)), "hour")
	case d%(24*time.Hour) == 0:
		return "for " + words.Plural(int64(d/(24*time.Hour)), "day")
	}
	return "for " + s.For.String()
}

// Schedule says when the correction starts and ends.
func (s *correctionSummary) Schedule() string {
	start, text := s.now.Add(time.Duration(s.StartIn)), "The correction starts now"
	if s.StartIn > 0 {
		text = "The correction starts at " + clock(start, s.now) + " UTC"
	}
	if s.For == 0 && s.Params.Window == correction.Month {
		return text + ", and counts from zero again each month."
	}
	if s.For == 0 {
		return text + ". Andon reminds you about it after 24 hours."
	}
	return text + " and ends at " + clock(start.Add(time.Duration(s.For)), s.now) + " UTC."
}

// Consequences says what callers notice, and states the values that Label leaves out.
func (s *correctionSummary) Consequences() (all []string) {
	c, p := s.asCorrection(), &s.Params
	add := func(applies bool, text string) {
		if applies {
			all = append(all, text)
		}
	}
	if f := p.Filter; f.HeldTools() != nil {
		all = describeToolHold(f)
	} else if f.ReviewsSessions() {
		all = describeSessionFilter(f)
	} else if f != nil {
		sets, regexps := ready.Label(p)
		add(f.UsesFingerprint(), "Matches the prompt of "+words.Shorten(f.Like, maxRowText)+".")
		add(sets != nil, "Matches the built-in rules for "+words.And(sets)+".")
		for _, name := range sets {
			if set := ready.Find(name); set != nil {
				add(true, "Rules for "+name+": "+set.Describe()+".")
			}
		}
		add(f.Arguments != nil, "Checks only these tool arguments: "+strings.Join(f.Arguments, ", ")+".")
		add(f.Action == "hold", "A match is refused unless an operator allows it within "+correction.Duration(f.HoldTime()).String()+".")
		for _, text := range words.FewItems(slices.Concat(f.Patterns, regexps), listed) {
			add(true, "Matches: "+words.Shorten(text, maxRowText))
		}
		add(f.Threshold > 0, "A score of "+formatDecimal(f.Threshold)+" or more is a match.")
	}
	for _, row := range values.ListInstruction(p.Instruct) {
		add(true, row.Label+": "+row.Values[0])
	}
	add(p.Instruct != nil && p.Instruct.Add == "", "The preview counts every request with a system prompt, but only those that contain the text change.")
	for _, l := range s.Lists {
		add(true, "List "+l.Name+" has "+words.Plural(l.Entries, "entry")+" ("+l.Dimension+").")
	}
	for _, m := range s.Preview.Named {
		add(m.Linked, "The stop includes "+m.Name+", which is the same model at the provider.")
		add(!m.Linked, "“"+m.Name+"” means "+words.Join(", version ", m.Model, m.Version)+".")
	}
	add(s.InsteadOf != "", "This limit replaces "+s.InsteadOf+" and keeps the amount already spent.")
	everyModel := !s.Scope.Has(correction.DimModels | correction.DimVersions)
	add(c.IsOfAgents(), "The correction covers "+c.NameAgents()+" with all subagents, also those that start later.")
	add(everyModel && !c.IsOfAgents(), "The correction covers every model.")
	add(s.AcknowledgeIn > 0, "Callers have "+s.AcknowledgeIn.String()+" to acknowledge the restriction.")
	if s.Shadow() {
		return append(all, "All requests are served as usual.")
	}
	add(!everyModel && c.Action() == correction.ActionBlock, words.Capital(cmp.Or(c.NameAgents(), "these callers"))+" can still use other models. To prevent that, set Model to “Any”.")
	add(c.Level() >= 3, "Running requests end at once.")
	add(p.OnExceed == "queue", "Requests over the limit wait for up to 30 seconds.")
	for _, i := range s.Preview.Instead[:min(listed, len(s.Preview.Instead))] {
		callers := "Callers of " + i.Model
		if c.IsOfAgents() {
			callers = "Requests from " + c.NameAgents() + " to " + i.Model
		}
		add(i.By != "", words.Join(", but ", callers+" get "+i.By+" instead", i.But)+".")
		add(i.By == "" && c.Action() == correction.ActionStop && !(everyModel && c.IsOfAgents()), callers+" get no fallback.")
	}
	add(len(s.Preview.Instead) == 0 && s.Fallback != "", "Fallback model: "+s.Fallback+".")
	refuses := c.Action().Refuses() && !s.hasChosenFallback() || p.Maximum() > 0
	add(refuses && !s.Preview.StatusVaries, "Refused requests get status "+strconv.Itoa(c.Status())+".")
	add(s.Quiet, "Callers see only “This request is not permitted.” EU hosting services still owe users a statement of reasons (Digital Services Act, Article 17).")
	add(p.Disables() || len(p.Clamp) > 0, "Gateways adjust each request, and refuse those that they cannot adjust.")
	return all
}

func formatDecimal(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
