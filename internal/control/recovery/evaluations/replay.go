package evaluations

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/records/transcripts"
	"andon/internal/control/state"
	"andon/internal/control/state/disclosure"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/wire/sample"
	"andon/order"
)

var requestID = regexp.MustCompile(`^r-[0-9a-z-]{1,48}$`)

// replayRequests rebuilds recorded requests as a case file, and makes that file the source of the new case.
func (c *Service) replayRequests(cl *core.Call, x *api.NewEvaluation) (*caseSource, error) {
	if err := cmp.Or(cl.Op.MayCall(ops.ReadTranscript.Spec), checkReplay(x)); err != nil {
		return nil, err
	}
	if len(c.registry.ListRecording()) == 0 {
		return nil, api.BadField("from", "There is nothing to replay, because no gateway records transcripts. "+
			"To record future requests, set gateway.record.transcripts in each gateway's configuration.")
	}
	use := transcripts.Use{Kind: disclosure.UseReplay, Of: describeRequests(x.From), Incident: x.Incident, Reason: x.Reason}
	if err := c.transcripts.Authorize(cl, use); err != nil {
		return nil, err
	}
	recorded, err := c.transcripts.RebuildRequests(cl.R.Context(), cl.Op, x.From)
	if err != nil {
		return nil, err
	}
	x.Dataset.Model, err = c.chooseModel(x.Dataset.Model, recorded)
	if err != nil {
		return nil, err
	}
	source, err := convertRecorded(recorded, x.Dataset)
	if err != nil {
		return nil, err
	}
	f, err := casefile.ReadStored("the eval made from "+describeRequests(x.From), source)
	if err != nil {
		return nil, api.BadField("from", err.Error())
	}
	x.Source = string(source)
	return &caseSource{File: f, recorded: listUsers(recorded)}, nil
}

// listUsers returns the end users of recorded requests, so that an erasure can name the eval.
func listUsers(requests []order.RebuiltRequest) evaluation.RecordedUsers {
	recorded := evaluation.RecordedUsers{IsKnown: true, Orgs: map[string][]string{}}
	for _, r := range requests {
		if r.Origin == nil {
			recorded.IsKnown = false
			continue
		}
		recorded.Users = slicesx.Union(recorded.Users, r.Origin.Users)
		for _, user := range r.Origin.Users {
			if r.Origin.Org != "" {
				recorded.Orgs[user] = slicesx.AppendUnique(recorded.Orgs[user], r.Origin.Org)
			}
		}
	}
	return recorded
}

func describeRequests(ids []string) string {
	if len(ids) == 1 {
		return "request " + ids[0]
	}
	return "requests " + strings.Join(ids, ", ")
}

// checkReplay refuses what cannot succeed, so that nobody is asked to approve that.
func checkReplay(x *api.NewEvaluation) error {
	options := &x.Dataset
	switch {
	case x.Source != "" || x.File != "":
		return api.BadField("from", "An eval is made either from a file or from recorded requests. Remove one of them.")
	case len(x.From) > casefile.MaxReplayRequests:
		return api.BadField("from", fmt.Sprintf("An eval can replay at most %d requests, but you gave %d. Split them into several evals.", casefile.MaxReplayRequests, len(x.From)))
	case options.Match != "" || options.Rows != "" || len(options.Ignore) > 0:
		return api.BadField("dataset", "The options match, rows and ignore apply only to dataset files. Remove them.")
	case strings.TrimSpace(options.FailIf) == "":
		return api.BadField("dataset.fail_if", `A replay needs a rule that says which responses fail, such as --fail-if '"Bash" in tools'.`)
	}
	for i, id := range x.From {
		if !requestID.MatchString(id) {
			return api.BadField("from", words.QuoteInput(id)+" is not a request ID, such as r-0a1b2c3d-1.")
		}
		if slices.Contains(x.From[:i], id) {
			return api.BadField("from", "Request "+id+" is listed twice. Remove one of them.")
		}
	}
	if err := casefile.CheckFailIf(options.FailIf); err != nil {
		return api.BadField("dataset.fail_if", err.Error())
	}
	return nil
}

// chooseModel returns the model that the operator has named, or else the one that all requests have asked for.
func (c *Service) chooseModel(named string, recorded []order.RebuiltRequest) (string, error) {
	if named != "" {
		return named, nil
	}
	var served []string
	c.View(func(*state.State) {
		for _, gateway := range c.registry.Live() {
			served = slicesx.Union(served, gateway.Models)
		}
	})
	asked := slicesx.SortUnique(slicesx.Map(recorded, func(r order.RebuiltRequest) string { return r.Model }))
	if len(asked) == 1 && slices.Contains(served, asked[0]) {
		return asked[0], nil
	}
	p := api.BadField("dataset.model", "The requests ask for several models, or for a version or an alias. Choose the model to test with --model.")
	p.Allowed = served
	return "", p
}

// convertRecorded returns the case file that sends recorded requests again.
func convertRecorded(recorded []order.RebuiltRequest, options api.EvaluationDataset) ([]byte, error) {
	options.Name = cmp.Or(options.Name, "replay-"+recorded[0].ID)
	var requests []sample.Request
	for _, r := range recorded {
		request, err := sample.Replay(r.Path, r.Body, options.Model)
		if err != nil {
			return nil, transcripts.RefuseReplay(r.ID, err.Error())
		}
		requests = append(requests, request)
	}
	source := casefile.FromRequests(requests, options)
	if len(source) > casefile.MaxReplaySize {
		return nil, api.BadField("from", fmt.Sprintf("The eval would have %d bytes, but the limit is %d MiB. Replay fewer or shorter requests.", len(source), casefile.MaxReplaySize>>20))
	}
	return source, nil
}

// AuthorizeDownload applies the act transcripts to an attachment, if it is the file of an eval with recorded requests.
// A pending approval is an error here, because a client would save any successful response as the file.
func (c *Service) AuthorizeDownload(cl *core.Call, incidentID, digest string) error {
	eval := core.Read(c.Core, func(s *state.State) *evaluation.Case { return findReplay(s, digest) })
	if eval == nil {
		return nil
	}
	if err := cl.Op.MayCall(ops.ReadTranscript.Spec); err != nil {
		return api.NewProblem("forbidden", "This file contains recorded transcripts. "+api.AsProblem(err).Detail)
	}
	query := cl.Query()
	err := c.transcripts.Authorize(cl, transcripts.Use{
		Kind:     disclosure.UseRead,
		Of:       describeRequests(eval.From),
		Incident: cmp.Or(query.Get("incident"), incidentID),
		Reason:   cmp.Or(query.Get("reason"), "download the file of eval "+eval.ID),
	})
	if pending, isPending := errors.AsType[*core.PendingError](err); isPending {
		p := api.NewProblem("forbidden", "This file contains recorded transcripts, so reading it needs approval. Download it again after request "+pending.ID+" is approved.")
		p.Hint = words.ShowApproval.On(pending.ID).Command()
		return p
	}
	return err
}

// findReplay returns the eval with recorded requests whose file has a digest, or nil.
func findReplay(s *state.State, digest string) *evaluation.Case {
	for _, eval := range s.Evaluations.All() {
		if len(eval.From) > 0 && correct.EvalFile(s, eval).SHA256 == digest {
			return eval
		}
	}
	return nil
}
