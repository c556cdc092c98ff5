package console

import (
	"net/url"
	"strconv"
	"strings"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
)

// optionData is an option of a decision, with what it would change.
type optionData struct {
	api.DecisionOptionSeen
	Widest  *incident.Effect     // its correction that restricts most; nil if it restricts nothing
	Then    *api.DecisionOutcome // what is in force afterwards; nil if nothing changes
	Default bool                 // it applies if nobody decides in time
	Chosen  bool
}

// decisionData is a decision with its options.
type decisionData struct {
	api.DecisionRecord
	Choices []optionData
	Pick    *optionData // that the reader is about to choose
	Ask     *whomToAsk  // nil unless the reader lacks the role to choose Pick
	Form    incidentForm
}

func (d *decisionData) exercise() bool { return d.Exercise }

func viewDecision(r api.DecisionRecord, pick int) *decisionData {
	d := &decisionData{DecisionRecord: r, Choices: make([]optionData, len(r.Options))}
	for i, o := range r.Options {
		x := &d.Choices[i]
		*x = optionData{DecisionOptionSeen: o, Default: o.N == r.Default, Chosen: r.Decided != nil && r.Decided.Option == o.N}
		for j := range o.Seen.Each {
			if e := &o.Seen.Each[j]; x.Widest == nil || e.Narrowness > x.Widest.Narrowness {
				x.Widest = e
			}
		}
		for j := range r.Outcomes {
			if r.Outcomes[j].N == o.N {
				x.Then = &r.Outcomes[j]
			}
		}
		if o.N == pick && r.State == incident.DecisionOpen {
			d.Pick = x
		}
	}
	return d
}

func (v *visit) decision() error {
	pick, _ := strconv.Atoi(v.r.URL.Query().Get("option")) // 0: none
	return showDecision(v, pick, incidentForm{})
}

func showDecision(v *visit, pick int, form incidentForm) error {
	r, err := get[api.DecisionRecord](v, "/decisions/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	if r.Run != "" { // only the playbook says what its options put in force
		return v.goTo("/runs/" + r.Run)
	}
	d := viewDecision(r, pick)
	d.Form = form
	if d.Pick != nil {
		me, err := get[*api.Operator](v, "/whoami")
		if err != nil {
			return err
		}
		if roles := authority.SetOf(d.Pick.Seen.Takes.Roles...).Names(); !(&page{Me: me}).Has(roles...) {
			d.Ask = whoMay(v, roles)
		}
	}
	return v.show("decision", "incidents", r.Question, d)
}

// postDecision chooses an option, records a dissent, or says that a condition is met.
func postDecision(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f, at := v.r.PostForm, "/decisions/"+url.PathEscape(v.r.PathValue("id"))
	pick, _ := strconv.Atoi(f.Get("option"))
	number, _ := strconv.Atoi(f.Get("criterion"))
	var body any
	act := f.Get("do")
	switch act {
	case "decide":
		x := api.DecisionChoice{Option: pick, Rationale: strings.TrimSpace(f.Get("why")), NotNarrower: f.Get("narrower"), NotBroader: f.Get("broader")}
		for line := range strings.Lines(f.Get("criteria")) {
			if line = strings.TrimSpace(line); line != "" {
				x.Criteria = append(x.Criteria, line)
			}
		}
		if f.Get("review") != "" {
			in, err := correction.ParseDuration(f.Get("review"))
			if err != nil {
				return showDecision(v, pick, incidentForm{act, f, "Nothing was decided, because the reminder is not valid: " + err.Error()})
			}
			x.ReviewIn = in
		}
		body = x
	case "dissent":
		body = api.NewDissent{Text: strings.TrimSpace(f.Get("text")), Prefer: pick}
	case "criteria":
		body = api.CriterionTick{Criterion: number, Evidence: strings.TrimSpace(f.Get("evidence"))}
	default:
		return showDecision(v, 0, incidentForm{Wrong: "Choose what to do."})
	}
	_, err := post[api.DecisionRecord](v, at+"/"+act, body)
	if p := correctable(err); p != nil {
		return showDecision(v, pick, incidentForm{act, f, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(at)
}
