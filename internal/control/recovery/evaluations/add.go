package evaluations

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"syscall"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/blob"
	"andon/internal/ops"
)

func (c *Service) addRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.AddEvaluation, c.addEvaluation),
	}
}

// maxCases bounds the cases of one incident.
const maxCases = 100

func refused(detail, hint string) error {
	p := api.NewProblem("evaluation_refused", detail)
	p.Hint = hint
	return p
}

// caseSource is the file of a new case.
type caseSource struct {
	*casefile.File
	recorded evaluation.RecordedUsers
}

// readCase reads the source of a new case. It replaces a dataset or recorded requests by the case file that they convert to.
func (c *Service) readCase(cl *core.Call, x *api.NewEvaluation) (_ *caseSource, err error) {
	if len(x.From) > 0 {
		return c.replayRequests(cl, x)
	}
	name, source := cmp.Or(x.File, "case.yaml"), []byte(x.Source)
	if casefile.IsDataset(name, source) {
		if x.Dataset.Model == "" {
			x.Dataset.Model, err = c.onlyModelOf(cl.Op, x.Incident)
			if err != nil {
				return nil, err
			}
		}
		source, err = casefile.FromDataset(cmp.Or(x.File, "dataset"), source, x.Dataset)
		name, x.Source = "the eval converted from "+name, string(source)
	} else if !reflect.ValueOf(x.Dataset).IsZero() {
		return nil, api.BadField("dataset", "Dataset options apply only to JSON Lines and CSV files. For a YAML eval, set these values in the file instead.")
	}
	var f *casefile.File
	if err == nil {
		f, err = casefile.Read(api.Short(name), source)
	}
	if err != nil {
		p := api.BadField("source", err.Error())
		p.Hint = casefile.Hint
		return nil, p
	}
	return &caseSource{File: f}, nil
}

func (c *Service) onlyModelOf(op *state.Operator, incidentID string) (string, error) {
	return core.ReadPair(c.Core, func(s *state.State) (string, error) {
		in, err := correct.Seen(s, op, incidentID)
		if err != nil {
			return "", err
		}
		models := casework.ListModels(s, in)
		if len(models) != 1 {
			return "", api.BadField("dataset.model", "Incident "+in.ID+" does not name exactly one model. Choose the model to test with --model.")
		}
		return models[0], nil
	})
}

// addEvaluation stores a case file. As for any attachment, the file is durable before its entry is written.
func (c *Service) addEvaluation(cl *core.Call, x api.NewEvaluation) (api.EvaluationView, error) {
	if c.casework.Files == nil {
		return api.EvaluationView{}, api.NewProblem("unavailable",
			"The eval cannot be stored, because the control plane has no folder configured for attachments.")
	}
	if x.Incident == "" {
		return api.EvaluationView{}, api.BadField("incident", "An eval must belong to an incident. Provide the incident's ID.")
	}
	f, err := c.readCase(cl, &x)
	if err != nil {
		return api.EvaluationView{}, err
	}
	file := incident.Attached{
		Name:   f.Name + ".yaml",
		Media:  "text/plain",
		Size:   int64(len(x.Source)),
		SHA256: blob.Digest([]byte(x.Source)),
		Text:   "eval file",
	}
	var added newCase
	c.View(func(s *state.State) {
		added, err = c.draftCase(s, cl.Op, &x, f, file, c.Cfg.Now()) // so that a refused file is not stored
	})
	if err == nil && added.replacesFailed != "" {
		err = c.allowReplacement(cl, added.replacesFailed, x.Reason)
	}
	if err != nil {
		return api.EvaluationView{}, err
	}
	c.casework.Filing.Lock()
	defer c.casework.Filing.Unlock()
	if _, err := c.casework.Files.Put([]byte(x.Source)); errors.Is(err, blob.ErrFull) || errors.Is(err, syscall.ENOSPC) {
		return api.EvaluationView{}, api.NewProblem("incident_full",
			"The eval was not created, because the storage for incident attachments is full. Free some space and try again.")
	} else if err != nil {
		return api.EvaluationView{}, err
	}
	entries, err := c.Execute(cl.R.Context(), cl.Op.ID, func(_ *state.State, now time.Time) (_ []core.Draft, err error) {
		c.View(func(s *state.State) { added, err = c.draftCase(s, cl.Op, &x, f, file, now) })
		if err == nil && added.replacesFailed != "" {
			return nil, refused("Eval "+added.replacesFailed+" was not replaced, because it has just failed again.", "Check its result, and try again.")
		}
		return added.drafts, err
	})
	if err != nil {
		c.casework.DropFile(file.SHA256)
		return api.EvaluationView{}, err
	}
	if len(entries) > 0 { // Otherwise the eval exists already.
		cl.Status = http.StatusCreated
		cl.SetLocation(ops.GetEvaluation.Spec, added.id)
	}
	return c.show(cl, added.id)
}

// newCase is the result of draftCase.
type newCase struct {
	id             string
	drafts         []core.Draft
	replacesFailed string // the ID of a failed case, whose replacement must be allowed before the drafts are valid
}

// draftCase drafts the entries that add a case; none if the incident has the same file as a case already. The caller
// holds the core's lock, because heartbeats change what gateways have reported.
func (c *Service) draftCase(s *state.State, op *state.Operator, x *api.NewEvaluation, f *caseSource, file incident.Attached, now time.Time) (newCase, error) {
	in, err := correct.Seen(s, op, x.Incident)
	if err != nil {
		return newCase{}, err
	}
	b := evaluation.Added{ID: s.Evaluations.NextID(), Name: f.Name, Incident: in.ID, Attachment: fmt.Sprintf("a-%d", len(in.Attachments)+1),
		Model: f.Model, FixVersion: f.Fix.Version, Keep: f.Fix.Keep, Judge: f.Judge.Kind(), Requests: len(f.Requests), Runs: f.Runs, From: x.From}
	b.Recorded = f.recorded
	b.Test = f.DigestTest()
	b.MaxFailureRate = float64(f.MaxFailureRate)
	added := newCase{id: b.ID}
	cases := 0
	for _, k := range s.Evaluations.All() {
		if k.ReplacedBy != "" || !within(s, k, in.ID) {
			continue
		}
		cases++
		switch {
		case k.Name != f.Name:
		case !correct.SeesEval(s, op, k):
			return newCase{}, refused("An eval named "+f.Name+" already exists in this incident.", "Give the new eval a different name.")
		case correct.EvalFile(s, k).SHA256 == file.SHA256 && retired(s, k) == "":
			return newCase{id: k.ID}, nil
		case k.Decided && !k.FailedLast():
			return newCase{}, refused("Eval "+k.ID+" ("+f.Name+") cannot be replaced, because it has passed, and restorations may rely on that.", "Give the changed eval a different name.")
		case k.Open() != nil:
			return newCase{}, refused("Eval "+k.ID+" ("+f.Name+") cannot be replaced while it is running.", "Wait for the run to finish, or stop it: andon evals stop "+k.ID)
		default:
			b.Replaces = k.ID
			added.replacesFailed = ""
			if k.Decided {
				added.replacesFailed = k.ID
			}
		}
	}
	if cases >= maxCases && b.Replaces == "" {
		return newCase{}, api.NewProblem("incident_full", fmt.Sprintf("Incident %s already has %d evals, which is the limit.", in.ID, cases))
	}
	if err := checkRate(s, in.ID, f.MaxFailureRate); err != nil {
		return newCase{}, err
	}
	if err := c.checkNames(s, f.File); err != nil {
		return newCase{}, api.BadField("source", err.Error())
	}
	m, err := c.served(f.Model)
	if err != nil && (f.IncidentVersion == "" || f.Fix.Version != "") {
		return newCase{}, refused("The eval was not created, because Andon cannot tell which model version callers get: "+err.Error()+".", "Try again when all gateways serve the same version. To check: andon gateways")
	}
	b.Served = m.Current
	b.IncidentVersion = f.IncidentVersion
	c.completeVersions(s, in, &b)
	drafts, err := casework.Draft(s, op, &incident.On[incident.Attached]{Incident: in.ID, Step: file}, now)
	added.drafts = append(drafts, core.Draft{Kind: evaluation.TypeAdded, Body: b})
	return added, err
}

// checkNames checks what a file says about this installation. Versions may come or go, so they are checked
// for each run.
func (c *Service) checkNames(s *state.State, f *casefile.File) error {
	var faults []error
	var models []string
	live := c.registry.Live()
	for _, p := range live {
		models = append(models, p.Models...)
	}
	if slices.Sort(models); !slices.Contains(models, f.Model) {
		faults = append(faults, f.Fault("model", "no connected gateway serves a model with this name", slices.Compact(models)...))
	}
	if d := f.Judge.Detector; d != "" && !slices.ContainsFunc(live, func(p *registry.Point) bool { return p.HasDetector(d) }) {
		faults = append(faults, f.Fault("judge.detector", "no connected gateway has this detector in its configuration"))
	}
	for i, id := range f.Fix.Keep {
		if r := s.Correction(id); r == nil || r.Kind != correction.Capability && r.Kind != correction.Use {
			faults = append(faults, f.Fault(fmt.Sprintf("fix.keep[%d]", i), "must be the ID of a correction that filters content, clamps a parameter, pins a version, changes the system prompt, disables a feature or prohibits a use"))
		}
	}
	return errors.Join(faults...)
}
