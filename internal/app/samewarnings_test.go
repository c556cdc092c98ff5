package app

import (
	"slices"
	"strconv"
	"testing"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestConsoleAndCommandLineWarnAlike(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) {
			p.Authority, p.Dependants[0].HoldDown = nil, true
		}, map[string]string{})
		in.printed("stop", "sim-large", "--fallback", "sim-small", "--reason", "r")
		const refused = "dependent system support-customers) currently get the fallback model sim-small, and will be refused"
		in.says(in.printed("stop", "sim-small", "--preview"), refused)
		in.printed("block", "key=k-1", "--reason", "r")
		in.says(in.printed("playbooks", "simulate", "misused-account", "--var", "key=k-1"), "has the same effect")

		var list api.ProposalList
		in.command(in.a.OperatorToken, "POST", "/proposals", `{"threat":"unknown","scope":{"models":["sim-small"]}}`, &list)
		v := in.colleague("desk-1", "commander").opens("/stop?model=sim-small&do=stop&edit=1").reads(refused, "unless they fall back")
		for _, p := range list.Proposals {
			var alone api.Preview
			in.command(in.a.OperatorToken, "POST", "/corrections/preview", string(core.Body(p.Correction)), &alone)
			if !slices.Equal(alone.Warnings, p.Preview.Warnings) {
				t.Errorf("%s:\npreview  %v\nproposal %v", p.Title, alone.Warnings, p.Preview.Warnings)
			}
			v.opens("/stop?model=sim-small&threat=unknown&rung=" + strconv.Itoa(p.Rank))
			for _, w := range alone.Warnings {
				v.reads(w.Detail)
			}
		}

		var c api.Correction
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"r"}`, &c)
		v.opens("/corrections/" + c.ID).reads(refused)
		v.opens("/corrections/" + c.ID + "/ratify").reads(refused)
	})
}

func TestADependantsStopIsNotSaidToLoseItsFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.team(func(p *plan.Plan) { p.Authority, p.Dependants[0].HoldDown = nil, true }, map[string]string{})
		in.printed("stop", "sim-large", "--fallback", "none", "--reason", "r")
		for _, id := range []string{"c-1", "c-2"} {
			var v api.ChangePreview
			in.command(in.a.OperatorToken, "POST", "/corrections/"+id+"/preview", `{"do":"ratify"}`, &v)
			if slices.ContainsFunc(v.Now.Reach.Warnings, func(w api.Warning) bool { return w.Code == "fallback_refused" }) {
				t.Errorf("%s: %v", id, v.Now.Reach.Warnings)
			}
		}
	})
}

func TestNotJustifiedHasToBeConfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("desk-1", "commander")
		in.printed("stop", "sim-large", "--level", "L3", "--reason", "r")
		v.opens("/reviews").presses("Mark as not justified", "statement", "only a test").reads("cannot be changed")
		v.follows("Cancel").presses("Mark as not justified", "statement", "only a test").presses("Record as not justified").reads("Not justified", "Reviewed by desk-1: only a test")
	})
}
