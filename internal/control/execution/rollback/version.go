package rollback

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/probes"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/words"
	"andon/internal/wire/fault"
	"andon/internal/wire/sample/plain"
)

// codeNoDeployment is Azure's error code for a name that is not one of the account's deployments.
const codeNoDeployment = "DeploymentNotFound"

// maxTestTime limits all test requests of a rollback together.
const maxTestTime = 5 * time.Minute

// allowTimeForTests lets a response take longer than the server's timeout, because a model may think for minutes.
func allowTimeForTests(cl *core.Call) {
	if cl.W != nil {
		deadline := time.Now().Add(maxTestTime + time.Minute)
		_ = http.NewResponseController(cl.W).SetWriteDeadline(deadline) // Not every writer has a deadline.
	}
}

// proposePin adds the pin to the version before a change, if the provider still serves that version.
func (c *Service) proposePin(ctx context.Context, p *proposal) error {
	if p.request.EarlierPrompt != "" {
		return api.BadField("file", "Change "+p.trace.ID+" is a new model version, so its rollback takes no file. Leave the file out.")
	}
	scope := correction.Scope{Models: []string{p.trace.Model}}
	if p.request.Org != "" {
		scope.Orgs = []string{p.request.Org}
	}
	test, err := core.ReadPair(c.Core, func(s *state.State) (versionTest, error) {
		if id := c.findActiveRollback(s, p.trace.ID, change.ListSenders(&scope)...); id != "" {
			return versionTest{}, refuseRepeat(p.trace.ID, id)
		}
		return c.prepareTest(s, p.trace.Model, p.trace.Version.From)
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, maxTestTime)
	defer cancel()
	reply, err := c.probes.CheckModel(ctx, test.ModelCheck)
	if err != nil {
		return refuse(fmt.Sprintf("Andon cannot test version %s of %s, because %v.", test.Version, test.Model, err),
			"A version is pinned only after a successful test request. To see the state of the model, run: "+words.ListModels.With().Command())
	}
	if err := test.judgeReply(reply); err != nil {
		return err
	}
	p.Tested = fmt.Sprintf("The provider answered a test request from gateway %s as %s.", reply.Gateway, reply.Model)
	p.Steps = []api.RollbackStep{{
		Scope:  correction.Scope{Models: []string{test.Model}, Orgs: scope.Orgs},
		Params: correction.Params{Pin: test.Version, Observed: test.Observed},
	}}
	return c.testOtherEntries(ctx, p, test.ModelCheck)
}

// versionTest is a test request for a version, with the names by which a response can confirm it.
type versionTest struct {
	probes.ModelCheck
	names []string
}

// prepareTest decides how gateways can ask for a version. The caller holds mu.
func (c *Service) prepareTest(s *state.State, model, version string) (versionTest, error) {
	test := versionTest{Model: model, Version: version, names: []string{version}}
	for _, gateway := range c.registry.Live() {
		if !slices.Contains(gateway.Models, model) {
			continue
		}
		isListed := false
		for _, entry := range gateway.Names() {
			if entry.Name != model || entry.Current == version { // The entry of the current version may use an alias.
				continue
			}
			for name, listed := range entry.Versions {
				if listed == version {
					isListed = true
					test.names = append(test.names, name)
				}
			}
		}
		test.Observed = test.Observed || !isListed
	}
	for _, r := range s.Unended {
		if r.Params.Pin != "" { // The new pin takes precedence.
			test.Except = append(test.Except, r.ID)
		}
	}
	return test, nil
}

// judgeReply returns an error unless a response shows that the provider serves the version.
func (t *versionTest) judgeReply(reply probes.ModelReply) error {
	instead := "To stop the model instead, run: " + words.Stop.With(t.Model, "--preview").Command()
	gone := "The provider no longer serves version " + t.Version + " of " + t.Model + "."
	switch {
	case reply.Detail.Code == codeNoDeployment:
		return refuse("Version "+t.Version+" of "+t.Model+" needs its own deployment, because Azure serves one version per deployment.",
			`Deploy that version in Azure. Then list it under "versions" with the deployment's name as "upstream_model", reload, and try again.`)
	case reply.Fault == fault.Withdrawn:
		return refuse(gone+" A test request got "+reply.Failure+".", instead)
	case reply.Result == plain.Rejected:
		return refuse(fmt.Sprintf("Andon cannot test version %s of %s, because %s.", t.Version, t.Model, reply.ExplainRejection()),
			`To pin it without a test, list the version under "versions", reload, and run: `+words.Pin.With(t.Model, t.Version).Command())
	case reply.Result == plain.Failed:
		detail := fmt.Sprintf("A test request for version %s of %s got %s, so Andon cannot tell whether the provider still serves it.", t.Version, t.Model, reply.Failure)
		return refuse(detail, "Try again if the error is temporary. "+instead)
	case reply.Model == "":
		return refuse("The response to a test request named no model, so Andon cannot tell whether the provider still serves "+t.Version+".", instead)
	case !slices.Contains(t.names, reply.Model):
		return refuse(fmt.Sprintf("%s It answered a test request as %q.", gone, api.Short(reply.Model)), instead)
	}
	return nil
}

// testOtherEntries repeats the test for the other sellers and APIs of the model, because the pin covers those too.
func (c *Service) testOtherEntries(ctx context.Context, p *proposal, check probes.ModelCheck) error {
	models := c.registry.Catalog()
	for _, name := range slices.Sorted(maps.Keys(models)) {
		if entry := models[name]; name == p.trace.Model || entry.Base != p.trace.Model || entry.Tuned {
			continue
		}
		check.Model = name
		reply, err := c.probes.CheckModel(ctx, check)
		switch {
		case ctx.Err() != nil:
			return refuse("The pin would also cover "+name+", but the test requests took more than "+words.Span(maxTestTime)+".", "Try again later.")
		case err != nil:
			p.Notes = append(p.Notes, fmt.Sprintf("The pin also covers %s, which Andon could not test, because %v.", name, err))
		case reply.Result != plain.Served: // A rejection may be about the version's name, which callers would then get too.
			return refuse(fmt.Sprintf("The pin would also cover %s, where a test request for version %s got %s.", name, check.Version, reply.Failure),
				`List that provider's ID of the version under "versions" of `+name+", reload, and try again.")
		}
	}
	return nil
}
