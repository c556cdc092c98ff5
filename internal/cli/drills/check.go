package drills

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/domain/preparation/drill/conformance/outside"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

const (
	checkTimeout   = 20 * time.Second
	commandTimeout = 5 * time.Second // for the two commands that an interrupt must not cancel
)

// levelMeanings has a sentence for each level of the conformance check.
var levelMeanings = [conformance.MaxLevel + 1]string{
	"Do not rely on corrections for requests through this gateway.",
	"A stop refuses new requests, but does not end every running stream.",
	"A stop refuses new requests and ends running streams, but clients do not get Andon's error object.",
	"A stop refuses new requests and ends running streams, and clients get Andon's error object.",
}

// checkOptions are the flags of andon gateways check.
type checkOptions struct {
	apiKey   string
	listen   string
	minLevel int
}

// checkCmd returns the command andon gateways check.
func (c *command) checkCmd() *cobra.Command {
	var o checkOptions
	cmd := &cobra.Command{
		Use: "check URL", Short: "Test whether another gateway enforces Andon's corrections", Args: term.Exactly(1),
		Long: `Test a gateway such as Envoy or LiteLLM from outside, to see what it does when Andon stops a model.
URL is the gateway's OpenAI base URL, including /v1. Agent hooks need no check, because probes and
halt drills test them.

First add a model named andon-check to that gateway and to Andon. Configure it like a production model,
with the same retries, fallbacks and cache, and use the --provider-listen address as its provider. This
command runs a simulated provider there, sends requests to URL, stops andon-check and lifts the stop.
The stop affects no other model, needs no approval and sends no alert. A run takes at most 20 seconds.

  Level 0  Requests reach the provider.
  Level 1  New and repeated requests are refused, and access returns within 2 seconds of the lift.
  Level 2  Running streams end within 2 seconds, even if the provider is silent.
  Level 3  Clients get Andon's error object with the correction's ID.

The result is recorded as a drill, and applies to each of Andon's gateways that handled the requests.
Until the next check, level 0 removes the capability refuse from those gateways, and level 1 removes
end_streams. The exit code is 1 if the level is below --min-level.`,
		Example: "  andon gateways check http://localhost:4000/v1\n  andon gateways check https://llm.acme.example/v1 --provider-listen 10.0.0.7:8090 --min-level 3",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.checkGateway(cmd, args[0], o) },
	}
	cmd.Flags().StringVar(&o.apiKey, "api-key", "", "API `key` for the gateway under test (default: $ANDON_CHECK_KEY)")
	cmd.Flags().StringVar(&o.listen, "provider-listen", "127.0.0.1:8090", "`address` on which the simulated provider listens")
	cmd.Flags().IntVar(&o.minLevel, "min-level", 1, "lowest `level` that counts as success, from 0 to 3")
	return cmd
}

func (c *command) checkGateway(cmd *cobra.Command, url string, o checkOptions) error {
	example := term.CheckGateway.With("http://localhost:4000/v1", "--provider-listen", "127.0.0.1:8090", "--min-level", "1")
	if p, ok := errors.AsType[*api.Problem](conformance.CheckURL(url)); ok {
		return term.Usagef(example, "%s", p.Detail)
	}
	if o.minLevel < 0 || o.minLevel > conformance.MaxLevel {
		return term.Usagef(example, "--min-level must be between 0 and %d.", conformance.MaxLevel)
	}
	if _, _, err := net.SplitHostPort(o.listen); err != nil {
		return term.Usagef(example, "The --provider-listen value %q must have the form HOST:PORT.", o.listen)
	}
	result, err := c.runCheck(cmd.Context(), url, cmp.Or(o.apiKey, c.Getenv("ANDON_CHECK_KEY")), o.listen, o.minLevel)
	if err != nil {
		return err
	}
	if c.Output != "json" {
		c.printCheckResult(result, o.listen)
	} else if err := c.JSON(result); err != nil {
		return err
	}
	if result.Level == nil || *result.Level < o.minLevel {
		return term.Exits(term.ExitFailed, "the gateway did not reach the minimum level")
	}
	return nil
}

// runCheck runs a conformance check and records its result. If it fails, it removes the check's stop.
func (c *command) runCheck(ctx context.Context, url, apiKey, listen string, minLevel int) (*api.ConformanceResult, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, checkTimeout, errors.New("the check did not finish within "+words.Span(checkTimeout)))
	defer cancel()
	if err := c.checkAccess(ctx); err != nil { // Without a control plane, send no test request.
		return nil, err
	}
	authorities, err := c.Authorities()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{DialContext: c.Network.DialContext, Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: authorities}}
	defer transport.CloseIdleConnections()
	provider, err := outside.Listen(ctx, c.Network, listen)
	if err != nil {
		return nil, term.WithHint(err, "Choose a free address with --provider-listen, and point the model "+conformance.Model+" at it.")
	}
	defer provider.Close()

	var run api.ConformanceRun
	check := outside.Check{URL: url, APIKey: apiKey, Transport: transport, Provider: provider,
		Stop: func(ctx context.Context) (string, error) {
			// The response has the drill's ID, which is needed to remove the stop after an interrupt.
			var err error
			run, err = fetchUninterrupted(ctx, c, ops.Send(ops.StartConformanceCheck, api.NewConformanceRun{URL: url}))
			return run.Correction, err
		},
		Lift: func(ctx context.Context) error {
			_, err := term.Fetch(ctx, c.Command, ops.Call(ops.LiftConformanceStop, run.Drill))
			return err
		},
	}
	result := &api.ConformanceResult{URL: url}
	result.Tests, err = check.Run(ctx)
	if run.Drill == "" {
		return result, err
	}
	if err == nil {
		outcome := api.ConformanceOutcome{Tests: result.Tests, MinLevel: minLevel}
		*result, err = term.Fetch(ctx, c.Command, ops.Send(ops.RecordConformanceCheck, outcome, run.Drill))
	}
	if err != nil {
		return nil, c.abortCheck(ctx, run.Drill, err)
	}
	return result, nil
}

// fetchUninterrupted is term.Fetch for a request that an interrupt must not cancel.
func fetchUninterrupted[Out any](ctx context.Context, c *command, request ops.Request[Out]) (Out, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandTimeout)
	defer cancel()
	return term.Fetch(ctx, c.Command, request)
}

// abortCheck ends a check that has failed with cause, and tells the operator what became of its stop.
func (c *command) abortCheck(ctx context.Context, id string, cause error) error {
	if _, err := fetchUninterrupted(ctx, c, ops.Call(ops.EndDrill, id)); err != nil {
		c.Eprintf("Check %s could not be ended. Its stop of %s expires within 60 seconds.\n", id, conformance.Model)
	} else {
		c.Eprintf("Check %s has ended early, and its stop of %s is lifted.\n", id, conformance.Model)
	}
	return cause
}

func (c *command) printCheckResult(r *api.ConformanceResult, listen string) {
	if r.Level == nil {
		c.Printf("%s has no level, because the test %s failed. Nothing was stopped or recorded.\n%s\n", r.URL, r.Tests[0].Name, r.Tests[0].Detail)
		c.PrintHint("Check the URL and --api-key, and that the model %s leads to the provider at %s.", conformance.Model, listen)
		return
	}
	c.Printf("%s reached level %d of %d (%s).\n%s\n\n", r.URL, *r.Level, conformance.MaxLevel, r.Drill, levelMeanings[min(*r.Level, conformance.MaxLevel)])
	rows := [][]string{{"LEVEL", "TEST", "RESULT", "DETAIL"}}
	for _, t := range r.Tests {
		outcome := "failed"
		if t.Passed {
			outcome = "passed"
		}
		rows = append(rows, []string{strconv.Itoa(t.Level), t.Name, outcome, t.Detail})
	}
	term.Table(c.Stdout, rows, term.StatusColumn("RESULT"))
	if len(r.Gateways) > 0 {
		c.Printf("\nThe level now applies to %s.\n", words.And(r.Gateways))
	} else {
		c.Printf("\n%s None of Andon's gateways recorded a request during the stop, so the level applies to none of them.\n", term.Warning)
	}
	for _, m := range r.Missing {
		c.PrintWarning("The level of %s is unchanged, because %s.", m.Gateway, term.Prose(m.Why))
	}
}
