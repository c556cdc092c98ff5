package evaluations

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/domain/recovery/evaluation/runner"
	"andon/internal/lib/timex"
	"andon/internal/wire/sample"
	"andon/signaltype"
)

// prepared is how a case would run now.
type prepared struct {
	*survey
	gateway *registry.Point
	calls   []sample.Request
	prompts *promptBuilder
}

// prepare needs the core's lock.
func (c *Service) prepare(s *state.State, k *evaluation.Case, f *casefile.File, fix string) (p prepared, err error) {
	if p.survey, err = c.survey(s, k, fix); err != nil {
		return p, err
	}
	if p.gateway, err = c.gatewayFor(s, k, p.survey, f.Judge.Detector); err != nil {
		return p, err
	}
	p.prompts = c.newPromptBuilder(&p.model)
	var ok bool
	p.calls, ok = f.Calls(p.prompts.buildRequest)
	if !ok {
		return p, errors.New("this model's API does not take a plain prompt; give each request in the eval file a path and a body instead")
	}
	return p, nil
}

// run records the start of a queued case, and makes its calls.
func (c *Service) run(ctx context.Context, k *evaluation.Case, a *active) evaluation.Finished {
	unknown := func(err error) evaluation.Finished {
		return evaluation.Finished{State: evaluation.Unknown, Why: err.Error()}
	}
	var digest string
	var err error
	c.View(func(s *state.State) {
		digest = correct.EvalFile(s, k).SHA256
		err = c.over(s, k)
	})
	if err != nil {
		return unknown(err)
	}
	f, err := c.readFile(digest)
	if err != nil {
		return unknown(err)
	}
	var job *runner.Job
	var gateway string
	var prompts *promptBuilder
	var failure *evaluation.Failure
	_, err = c.Execute(context.Background(), core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		p, err := core.ReadPair(c.Core, func(s *state.State) (prepared, error) { return c.prepare(s, k, f, k.Open().FixVersion) })
		if err = errors.Join(c.over(s, k), err); err != nil {
			return nil, err
		}
		job, gateway = jobOf(k, f, p), p.gateway.Gateway
		prompts = p.prompts
		job.Standard = k.Standard(k.AskedRate, s.PlannedFailureRate(k.Incident))
		failure = k.FindFailure(p.fix, p.setup)
		started := evaluation.Started{Ref: k.Ref(), Gateway: gateway, Setup: p.setup, IsPinned: p.isPinned}
		if k.Open().FixVersion == "" {
			started.Candidate = p.fix
		}
		return []core.Draft{{Kind: evaluation.TypeStarted, Body: started}}, nil
	})
	if err != nil {
		return unknown(err)
	}
	if failure != nil { // More runs could only pass by chance.
		counts := api.EvaluationCounts{Old: failure.Old, Reused: true, Fix: failure.Fix, MaxFailureRate: float64(job.Standard.Rate)}
		return evaluation.Finished{State: evaluation.Failed, Why: "that was in an earlier run, and " + evaluation.FailureStands, EvaluationCounts: counts}
	}
	c.awaitPolicy(ctx, gateway, job.Except)
	route, err := c.probes.Route(ctx, gateway)
	if err != nil {
		return unknown(errors.New("cannot send requests through gateway " + gateway + ": " + err.Error()))
	}
	send := func(ctx context.Context, x call.Call) (*http.Response, error) {
		x.Evaluation = new(*x.Evaluation) // Concurrent requests share the original.
		err := core.Read(c.Core, func(s *state.State) error {
			x.Evaluation.Except = s.AddKeptStops(x.Evaluation.Except)
			return c.over(s, k)
		})
		if err != nil { // nothing is signed after the allowance has ended
			a.cancel(err)
			return nil, err
		}
		return c.probes.Open(ctx, route, x)
	}
	job.Send = func(ctx context.Context, x call.Call) (*http.Response, error) { return prompts.sendCall(ctx, x, send) }
	job.Progress = func(counts api.EvaluationCounts) {
		c.mu.Lock()
		defer c.mu.Unlock()
		a.counts = counts
	}
	job.FixFailed = func(old, fix api.EvaluationCount) {
		c.recordFixFailed(evaluation.FixFailed{Ref: k.Ref(), Old: old, Fix: fix})
	}
	return job.Run(ctx)
}

// awaitPolicy waits until a gateway has the latest change of some corrections, because it ignores an exception from a stop
// that it still has at L4. After policyLag, the run goes ahead and reports what refuses it.
func (c *Service) awaitPolicy(ctx context.Context, gateway string, ids []string) {
	isBehind := func(s *state.State) bool {
		p := c.registry.Points[gateway]
		return p != nil && slices.ContainsFunc(ids, func(id string) bool { return s.Correction(id).Revision > p.Revision })
	}
	ctx, cancel := context.WithTimeout(ctx, policyLag)
	defer cancel()
	for core.Read(c.Core, isBehind) {
		if timex.Sleep(ctx, pace/10) != nil {
			return
		}
	}
}

// recordFixFailed writes a failure before its run ends. If it cannot, the run's result still has the failure.
func (c *Service) recordFixFailed(b evaluation.FixFailed) {
	_, err := c.Execute(context.Background(), core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: evaluation.TypeFixFailed, Body: b}}, nil
	})
	if err != nil {
		c.Log.Warn("cannot write the failure of an eval's fix to the audit log", "case", b.ID, "error", err)
	}
}

// jobOf returns the job of a case's open result, without its standard and its functions.
func jobOf(k *evaluation.Case, f *casefile.File, p prepared) *runner.Job {
	u := k.Allowance()
	j := &runner.Job{File: f, Calls: p.calls, OldServed: p.setup.OldServed, Except: u.Except, Keep: p.keep,
		Old:       api.EvaluationCount{Model: k.Model, Version: k.IncidentVersion},
		Fix:       api.EvaluationCount{Model: k.Model, Version: p.fix},
		Fallback:  api.EvaluationCount{Model: p.setup.Fallback, Version: p.setup.FallbackVersion},
		MostCalls: u.Calls - u.UsedCalls, MostDollars: u.Dollars - u.UsedDollars, Priced: u.Dollars > 0}
	j.Names = p.names
	j.Clamps = p.clamps
	j.EarlierPass = k.FindEarlierPass(p.fix)
	j.PassBehindAlias = k.FindPassBehindAlias(p.fix, p.setup)
	j.FixIsObserved = p.isObserved
	j.OldIsObserved = p.isOldObserved
	// If the fix is only a correction, it must get the same requests that reproduced the incident.
	j.FixIsCurrent = j.Fix.Version == p.model.Current && j.Fix.Version != j.Old.Version && !p.isObserved
	if k.ReusesBaseline(k.Open().FixVersion) || k.Baseline.Failed > 0 && (k.Open().Automatic || !j.OldServed) {
		j.Old = k.Baseline
	}
	return j
}

// finish records a result. A failure is a signal, which is written in the same transaction.
func (c *Service) finish(ctx context.Context, b evaluation.Finished) error {
	drafts := []core.Draft{{Kind: evaluation.TypeFinished, Body: b}}
	signals := c.signalsOf(b)
	if signals == nil {
		_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
			return append(drafts, draftClosings(s, b)...), nil
		})
		return err
	}
	got, err := c.casework.Inbox.Receive(ctx, core.System, signals, func(*state.State, time.Time, []casework.Received) ([]core.Draft, error) { return drafts, nil })
	for _, r := range got {
		if r.Err != nil {
			c.Alarm("an eval failed, but the signal that reports the failure was rejected", "case", b.ID, "error", r.Err)
		}
	}
	return err
}

// formatFailureTitle returns the title of the signals about an eval's failures. Stored signals have it, and only it tells
// evals with the same name apart, so it must not change.
func formatFailureTitle(k *evaluation.Case) string {
	return "Eval " + k.Name + " of incident " + k.Incident + " failed"
}

// draftClosings closes the cases that have nothing but the earlier failures of a model that has now passed its eval.
func draftClosings(s *state.State, b evaluation.Finished) (drafts []core.Draft) {
	if b.State != evaluation.Passed {
		return nil
	}
	eval := s.Evaluations.Get(b.ID)
	isOther := func(id string) bool {
		signal := s.Book().Signal(id)
		return signal.By != core.System || signal.Title != formatFailureTitle(eval) || !slices.Contains(signal.Subject.Models, eval.Model)
	}
	for _, position := range s.Book().OpenCasePositions() {
		k := s.Book().CaseAt(position)
		isOfEval := k.Key.Type == signaltype.EvaluationFailed && len(k.Signals) > 0 && !slices.ContainsFunc(k.Signals, isOther)
		if isOfEval && !s.Triage().IsKeptOpen(k.ID) {
			closed := &incident.CaseClosed{Case: k.ID, Reason: incident.CloseNoAction, Text: "A fix has passed the eval."}
			drafts = append(drafts, core.Draft{Kind: closed.Type(), Body: closed})
		}
	}
	return drafts
}

// signalsOf returns a signal for each model that has failed a case. It has the marking of the case's file,
// or else that of the incident.
func (c *Service) signalsOf(b evaluation.Finished) (all []casework.Incoming) {
	return core.Read(c.Core, func(s *state.State) (all []casework.Incoming) {
		k, in := s.Evaluations.Get(b.ID), s.Book().Incident(b.Incident)
		marking := in.MarkingOf(correct.EvalFile(s, k).Entry)
		if marking == nil || marking.Need == nil {
			marking = in.Marking
		}
		add := func(model string) {
			all = append(all, casework.Incoming{Type: signaltype.EvaluationFailed, Source: "evaluation:" + k.Name, Severity: incident.Sev3,
				Title: formatFailureTitle(k), Text: b.Summary(), Subject: incident.Subject{Models: []string{model}},
				Data: core.Body(signalData{k.Name, false}), Marking: marking, Exercise: s.InExercise(k.Incident)})
		}
		// A first run that finds no fix to test only reproduces the incident, so it needs no triage.
		if b.State == evaluation.Failed && (b.Fix.Failed > 0 || k.Decided) {
			add(k.Model)
		}
		if b.Fallback.Failed > 0 {
			add(b.Fallback.Model)
		}
		return all
	})
}

// signalData has the fields of signaltype.EvaluationFailed.
type signalData struct {
	Evaluation string `json:"evaluation"`
	Passed     bool   `json:"passed"`
}
