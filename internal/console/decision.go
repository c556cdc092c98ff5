package console

import (
	"strconv"
	"strings"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func decisionRoutes() []route {
	return []route{
		{"GET /decisions/{id}", (*visit).decision},
		{"POST /decisions/{id}", postDecision},
	}
}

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
	r, err := fetch(v, ops.Call(ops.GetDecision, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	if r.Run != "" { // only the playbook says what its options put in force
		return v.goTo(kinds.Run.Link(r.Run))
	}
	d := viewDecision(r, pick)
	d.Form = form
	if d.Pick != nil {
		me, err := v.fetchReader()
		if err != nil {
			return err
		}
		deciders := authority.SetOf(d.Pick.Seen.Takes.Roles...) // from the plan's approval rules
		if !hasPermission(me, ops.Permission{Roles: deciders}) {
			d.Ask = whoMay(v, deciders.Names())
		}
	}
	return v.show("decision", "incidents", r.Question, d)
}

// postDecision chooses an option, records a dissent, or says that a condition is met.
func postDecision(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f := v.r.PostForm
	id := v.r.PathValue("id")
	pick, _ := strconv.Atoi(f.Get("option"))
	number, _ := strconv.Atoi(f.Get("criterion"))
	var request ops.Request[api.DecisionRecord]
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
		request = ops.Send(ops.MakeDecision, x, id)
	case "dissent":
		dissent := api.NewDissent{Text: v.trimmedField("text"), Prefer: pick}
		request = ops.Send(ops.RecordDissent, dissent, id)
	case "criteria":
		tick := api.CriterionTick{Criterion: number, Evidence: v.trimmedField("evidence")}
		request = ops.Send(ops.TickCriterion, tick, id)
	default:
		return showDecision(v, 0, incidentForm{Wrong: "Choose what to do."})
	}
	_, err := send(v, request)
	if p := correctable(err); p != nil {
		return showDecision(v, pick, incidentForm{act, f, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(kinds.Decision.Link(id))
}
