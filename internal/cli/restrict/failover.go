package restrict

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func failoverVerb() *verb {
	return &verb{
		use: "failover [MODEL…] [--upstream NAME]", kind: correction.Stop, bare: "model",
		commonFlags:   "to upstream configured-only preview reason for incident yes",
		defaultReason: api.FailoverReason,
		short:         "Send a model's traffic to its fallback during an outage",
		long: `Send the requests for a model to another model, because its provider is failing. Running requests
can finish, and the model's limits, filters and instructions still apply.

With --upstream, all models of that provider fail over, or those that you name. Each goes to its
configured fallback, or else to the recommended one, which may be at another provider. To prevent
that, add --configured-only. Andon skips and names the models that cannot move, and during an outage
also those that the provider still serves.

Andon then tests the provider with a tiny request every 15 seconds, and tells you when it is back
or that it cannot be tested. To end the failover, use "andon lift". If the model itself does harm,
use "andon stop" instead, because a stopped model gets no such requests.`,
		example: `  andon failover sim-large
  andon failover sim-large --to sim-small --preview
  andon failover --upstream sim --preview`,
		flags: func(cmd *cobra.Command) {
			flags := cmd.Flags()
			flags.Var(flags.Lookup("fallback").Value, "to", "`MODEL` that serves the requests (default: the model's fallback)")
			for _, name := range []string{"fallback", "legal-order"} {
				_ = flags.MarkHidden(name) // Every verb has these flags.
			}
			flags.String("upstream", "", "fail over the models of the upstream with this `NAME`")
			flags.Bool("configured-only", false, "with --upstream: skip each model that cannot move to its configured fallback")
			term.MustNotBeEmpty(cmd, "to", "upstream")
		},
		params: func(*[]string, time.Time) (term.Params, error) {
			return asParams(new(correction.FailoverParams()))
		},
		rescope: func(scope *correction.Scope, _ term.Params) error {
			if len(scope.Models) != 1 {
				return term.Usagef(words.ListModels.With(), "Name the models whose provider is failing, or name the provider with --upstream.")
			}
			return nil
		},
	}
}

// explainFailoverError rewords the errors that name fields for which andon failover has no flag of the same name.
func (c *command) explainFailoverError(ctx context.Context, err error, failing []string) error {
	problem, ok := errors.AsType[*term.Problem](err)
	if !ok {
		return err
	}
	switch problem.Where() {
	case "fallback":
		problem.Field = "to"
		problem.Hint = cmp.Or(problem.Hint, "Choose the model with --to.")
		problem.Allowed = slicesx.Filter(problem.Allowed, func(name string) bool { return name != correction.NoFallback && !slices.Contains(failing, name) })
	case "scope.models[0]":
		if c.isUpstream(ctx, failing[0]) {
			return term.Usagef(words.Failover.With("--upstream", failing[0]), "%s is an upstream and not a model.", failing[0])
		}
	}
	return err
}

// isUpstream reports whether a name is that of an upstream. It reports false if the models cannot be read.
func (c *command) isUpstream(ctx context.Context, name string) bool {
	list, _ := term.Fetch(ctx, c.Command, ops.Call(ops.ListModels))
	return slices.ContainsFunc(list.Models, func(m api.Model) bool { return m.Upstream == name })
}

// isPlainFailover reports whether all callers get the fallback that the failover's title already names.
func isPlainFailover(v *api.Correction) bool {
	if len(v.Instead) != 1 {
		return false
	}
	instead := v.Instead[0]
	return instead.By == v.Fallback && instead.But == "" && len(instead.APIs) == 0 && len(instead.Versions) == 0
}
