package app

import (
	"reflect"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
	"andon/recovery/stage"
)

// filterAndBlockForIncident opens i-1 with a filter (c-1) and the block of a user (c-2).
func (in *installation) filterAndBlockForIncident() {
	in.t.Helper()
	in.post("/incidents", `{"title":"leak","severity":"SEV-3"}`)
	in.post("/corrections", `{"kind":"capability","scope":{"models":["sim-large"]},"reason":"r","incident":"i-1",
		"params":{"filter":{"direction":"output","detector":"patterns","patterns":["SECRET"],"action":"block"}}}`)
	in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"users":["u-1"]},"reason":"r","incident":"i-1"}`)
}

func TestRestoreForm_StartsOnlyWhatWasPreviewed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, keepNames)
		for _, key := range []string{in.key(`{"org":"globex"}`), in.d.CallerKey, in.d.CallerKey} {
			in.expect("before the incident", 200, key, "sim-large")
		}
		in.recorded("org=acme", 2)
		in.filterAndBlockForIncident()
		v := in.colleague("lead-1", "commander").opens("/incidents/i-1/evals").keeps("text", "SECRET")
		v.presses("Save and request run", "name", "leak").reads("enter a prompt").keeps("name", "leak")
		v.presses("Save and request run", "prompt", "Say \"hi\": #1 \\ 😀\r\nsim: only=sim-large-0 text=SECRET")
		in.evaluated("leak", 1, evaluation.Passed, "20 of 20")

		v.opens("/incidents/i-1/restoration").reads("Lift 2 corrections", "User u-1, and 10%")
		v.opens("/restorations/new?incident=i-1&correction=c-1").reads("Lift 1 correction", "No traffic expected").misses("does not lift c-2")
		v.presses("Add stage").keeps("share-3", "75").presses("Remove stage 3").keeps("share-3", "100")
		v.presses("Use one organization per stage").keeps("orgs-1", "globex").reads("from 1 API key").misses("No traffic expected")
		v.presses("Start restoration", "soak-1", "soon").reads("Stage 1 is invalid").keeps("soak-1", "soon").presses("Preview", "soak-1", "1h")
		v.presses("Start restoration", "pass-errors", "7").reads("Nothing has started").presses("Start restoration")
		v.opens("/incidents/i-1/restoration").reads("Stage 1 of 2 is open", "Error rate is below 7%").misses("has had no traffic") // It has only just opened.
		r := in.restorationWhen("rs-1", inState("running", 1))
		if x := r.Steps[0]; strings.Join(r.Corrections, " ") != "c-1" || x.Whom != "org globex" || x.Soak.String() != "1h" ||
			x.Pass != "eval['leak'] && probes && error_rate < 0.07 && finds == 0" || x.Breach != stage.DefaultBreach {
			t.Errorf("started %+v", r)
		}
	})
}

func TestRestoreForm_KeepsWhatItCannotExpress(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("reader", "commander")
		planned := stage.Stages{Unwatched: 60e9, Steps: []stage.Stage{
			{Who: &correction.Scope{Tiers: []string{"free"}}, By: "key", Cap: &correction.Cap{Metric: "concurrent", Limit: 3},
				Pass: "probes && (errors == 0 || served > 100)", Breach: "cut > 2"},
			{Share: new(0.07), Pass: "probes && finds == 0"},
		}}
		in.team(func(p *plan.Plan) { p.Restoration = &planned }, map[string]string{})
		in.filterAndBlockForIncident()
		v.opens("/restorations/new?incident=i-1&correction=c-1").presses("Preview", "samples-1", "9", "samples-2", "9").presses("Request approval")
		if v.at.Path != "/incidents/i-1" {
			t.Errorf("the request led to %s", v.at)
		}
		r := in.restorationWhen("rs-1", inState("waiting", 0))
		for i, want := range planned.Filled().Steps {
			if want.Samples = new(int64(9)); !reflect.DeepEqual(r.Steps[i].Stage, want) || r.Unwatched != "1m" {
				t.Errorf("stage %d is %+v, want %+v", i+1, r.Steps[i].Stage, want)
			}
		}
	})
}

func TestRestoreForm_KeepsHiddenGates(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("outsider", "commander")
		in.stoppedForIncident(in.a.OperatorToken)
		v.opens("/corrections/c-1/restore").presses("Preview", "pass-errors", "90")
		in.post("/incidents/i-1/marking", `{"marking":{"tlp":"RED","need_to_know":{"operators":["`+firstOperator+`"]}},"reason":"r"}`)
		v.presses("Start restoration").reads("Nothing has started", "You cannot see or edit").presses("Start restoration").misses("Extend stage")
		if r := in.restorationWhen("rs-1", inState("running", 1)); r.Steps[0].Pass != stage.DefaultPass {
			t.Errorf("the gate is %s", r.Steps[0].Pass)
		}
	})
}

func TestRestoration_AcceptsSeedAndDigestOfPreview(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/corrections", stopOfLarge)
		const request = `{"corrections":["c-1"],"reason":"fixed",`
		preview := in.post("/restorations", request+`"preview":true,"seed":"abc"}`)
		in.refuses("POST", "/restorations", request+`"seed":"a b"}`, "seed")
		in.refuses("POST", "/restorations", request+`"digest":"00"}`, "changed_since")
		in.post("/restorations", request+`"seed":"`+preview.Seed+`","digest":"`+preview.Digest+`"}`)
		var c api.Correction
		if in.command(in.a.OperatorToken, "GET", "/corrections/c-1", "", &c); len(c.Returned) != 1 || c.Returned[0].Seed != "abc" {
			t.Errorf("the open stages are %+v", c.Returned)
		}
	})
}

func TestPostmortemForm_ClosesIncidentOnlyWhenComplete(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.filterAndBlockForIncident()
		in.post("/incidents/i-1/status", `{"to":"contained"}`)
		in.post("/incidents/i-1/status", `{"to":"resolved"}`)
		v := in.colleague("lead-1", "commander").opens("/incidents/i-1/postmortem")
		stale := in.colleague("lead-2", "commander").opens("/incidents/i-1/postmortem")
		v.presses("Complete and close incident", "origins", "misuse", "went_well", "search", "item_text", "Add a trigger").reads("what surprised us, disclosure")
		stale.presses("Save draft", "went_well", "other").reads("changed while you were editing")
		v.presses("Complete and close incident", "surprised", "notes", "disclosure", "withheld", "reason", "all were told")

		var postmortem api.AfterAction
		if in.command(in.a.OperatorToken, "GET", "/after-actions/i-1", "", &postmortem); postmortem.State != "complete" ||
			len(postmortem.Actions) != 1 || postmortem.Findings.WentWell != "search" {
			t.Errorf("the postmortem is %+v", postmortem)
		}
		var closed api.Incident
		in.command(in.a.OperatorToken, "GET", "/incidents/i-1", "", &closed)
		if block := closed.Corrections[1]; closed.ClosedAt.IsZero() || block.Owner == "" || !block.Status.Enforced() {
			t.Errorf("the incident is %+v", closed)
		}
	})
}
