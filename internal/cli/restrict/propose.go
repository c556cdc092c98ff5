package restrict

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/propose"
	"andon/internal/lib/words"
	"andon/plan"
)

// situation is what is known of a threat.
type situation api.ProposalRequest

// proposal is one proposed correction and the command that applies it.
type proposal struct {
	api.Proposal
	Command string `json:"command"`
}

type proposals struct {
	Threat    propose.Threat `json:"threat"`
	Proposals []proposal     `json:"proposals"`
	Playbooks []string       `json:"playbooks,omitempty"`
}

func (c *command) proposeCmd() *cobra.Command {
	var s situation
	var scope ScopeFlags
	var blind bool
	var apply int
	var o options // of these, a proposal takes the fallback, the public reason, how long it lasts and the wait
	cmd := &cobra.Command{
		Use: "suggest [THREAT] [org=NAME | user=NAME | …]", Short: "Suggest corrections that mitigate a threat, narrowest first",
		Long: `Compare the corrections that mitigate a threat, narrowest first. Each suggestion shows its impact and
the command that applies it. Nothing changes unless you pass --apply.

The more you tell Andon (callers, models, tools, use cases or text patterns), the narrower the first
suggestion is. Without THREAT, the command lists the built-in threats and those in your plan.`,
		Example: `  andon corrections suggest
  andon corrections suggest account_misuse user=u-17 model=sim-large
  andon corrections suggest data_exfiltration --pattern "internal only" --all
  andon corrections suggest tool_misuse --tool shell model=sim-large --apply 1 --reason "ran commands"`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return c.threats(cmd.Context(), cl)
			}
			s.Threat = threatName(args[0])
			if strings.Contains(args[0], "=") {
				return term.Usagef("To list the threats: andon corrections suggest", "The first argument must be the name of a threat, such as account_misuse.")
			}
			if err := s.scope(&scope, args[1:]); err != nil {
				return cmp.Or(unknownThreat(cmd.Context(), cl, s.Threat), err)
			}
			if cmd.Flags().Changed("apply") {
				return c.applyProposal(cmd.Context(), cl, &s, apply, &o)
			}
			if o.texts.Fallback != "" || o.lasting != "" || o.texts.PublicReason != "" {
				return term.Usagef("Add --apply with the number of a suggestion, or remove these flags.", "--fallback, --for and --public-reason work only when you apply a suggestion.")
			}
			if blind {
				s.Preview = new(bool)
			}
			return c.propose(cmd.Context(), cl, &s)
		},
	}
	scope.Add(cmd, "key")
	f := cmd.Flags()
	_ = f.MarkHidden("except") // it is refused, with a hint
	f.StringVar(&s.Detector, "detector", "", "name of a configured classifier that detects the threat")
	f.StringArrayVar(&s.Patterns, "pattern", nil, "text that identifies the harmful requests or responses")
	f.StringVar(&s.Version, "good-version", "", "earlier model version that is safe to roll back to")
	f.StringSliceVar(&s.Trusted, "trusted", nil, "organizations that should keep their access")
	f.StringSliceVar(&s.Linked, "linked", nil, "how to recognize other accounts of the same caller: org, or names of attributes")
	f.StringVar(&s.Reason, "reason", "", "reason for the correction, for the audit log")
	f.StringVar(&s.Incident, "incident", "", "ID of the incident that the correction belongs to")
	f.BoolVar(&blind, "no-preview", false, "do not estimate the impact of each suggestion")
	f.IntVar(&apply, "apply", 0, "apply the suggestion with this `number` (needs --reason)")
	f.StringVar(&o.texts.Fallback, "fallback", "", "with --apply: model to serve instead, or none")
	f.StringVar(&o.lasting, "for", "", "with --apply: duration of the correction, such as 2h or 7d (default: until lifted)")
	f.StringVar(&o.texts.PublicReason, "public-reason", "", "with --apply: explanation that callers see")
	f.BoolVar(&o.yes, "yes", false, "with --apply: do not ask for confirmation")
	term.MustNotBeEmpty(cmd, "fallback", "for")
	term.AddWait(cmd, &o.wait)
	term.SetCommonFlags(cmd, "incident apply reason for pattern fallback good-version")
	return cmd
}

// threatName accepts hyphens in the name of a built-in threat, and leaves the names of the plan's threats as they are.
func threatName(typed string) string {
	name := strings.ReplaceAll(typed, "-", "_")
	if slices.Contains(plan.Classes(), name) {
		return name
	}
	return typed
}

// scope reads whom and what it concerns. Tools, and a use, are what is at stake
// rather than a narrowing of whom it concerns.
func (s *situation) scope(flags *ScopeFlags, args []string) error {
	for i, a := range args {
		ok, err := term.Pair(a, &flags.reach)
		if err != nil {
			return err
		}
		if !ok {
			return term.Unnamed(args, i, "org", "user", "key", "model")
		}
	}
	r := flags.reached()
	s.Tools, r.Tools = r.Tools, nil
	if len(r.UseCases) == 1 {
		s.UseCase, r.UseCases = r.UseCases[0], nil
	}
	if !term.Given(r) && (len(s.Tools) > 0 || s.UseCase != "" || len(s.Patterns) > 0 || s.Detector != "") {
		r.All = true
	}
	var except *correction.Scope
	var err error
	if s.Scope, except, err = flags.Scopes(); err != nil {
		return err
	}
	if except != nil {
		return term.Usagef("Remove --except here, and add it to the suggested command that you choose.", "You cannot use --except when you ask for suggestions.")
	}
	return nil
}

// unknownThreat returns an error if the control plane lists its threats, and none has this name.
func unknownThreat(ctx context.Context, cl *term.Client, name string) error {
	var l api.ThreatList
	if cl.Do(ctx, http.MethodGet, "/proposals/threats", nil, nil, &l) != nil {
		return nil
	}
	for _, t := range l.Threats {
		if t.Name == name {
			return nil
		}
	}
	return term.Usagef("To list the threats: andon corrections suggest", "%q is not a known threat.", name)
}

func (c *command) threats(ctx context.Context, cl *term.Client) error {
	var l api.ThreatList
	if err := cl.Do(ctx, http.MethodGet, "/proposals/threats", nil, nil, &l); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(l)
	}
	sh := c.sheet()
	for i, t := range l.Threats {
		if i > 0 {
			sh.line("")
		}
		sh.line("%s  %s", sh.bold(t.Name), term.Tidy(t.Title))
		sh.line("  %s", term.Tidy(t.Definition))
		sh.line("  %s", sh.dim("Useful details: "+term.Tidy(t.Helps)))
	}
	return sh.flush()
}

func (c *command) ask(ctx context.Context, cl *term.Client, s *situation) (l proposals, err error) {
	err = cl.Do(ctx, http.MethodPost, "/proposals", nil, s, &l)
	for i := range l.Proposals {
		p := &l.Proposals[i]
		var ok bool
		if p.Command, ok = c.commandLine(&p.Correction); !ok {
			p.Command = s.commandLine(p.Rank)
		}
	}
	return l, err
}

func (c *command) propose(ctx context.Context, cl *term.Client, s *situation) error {
	l, err := c.ask(ctx, cl, s)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(l)
	}
	sh := c.sheet()
	sh.line("%s  %s", sh.bold(l.Threat.Title), term.Tidy(l.Threat.Definition))
	if len(l.Proposals) > 0 && l.Proposals[0].Preview != nil {
		sh.coverage(&l.Proposals[0].Preview.Coverage)
	}
	for i := range l.Proposals {
		sh.proposal(&l.Proposals[i])
	}
	sh.line("")
	for _, name := range l.Playbooks {
		sh.line("The plan has a playbook for this threat: %s", words.Command("playbooks", "show", name))
	}
	sh.line("Nothing has changed.")
	sh.line("hint: For more targeted suggestions, name the callers, or add --pattern (a filter), --tool or --good-version (a rollback).")
	if len(l.Proposals) > 0 && l.Proposals[0].Correction.Kind != correction.Stop && !l.Proposals[0].Wider {
		sh.line("The first suggestion is the least disruptive. After you apply it, check that the problem has stopped.")
		sh.line("next: %s", l.Proposals[0].Command)
	}
	return sh.flush()
}

// proposal draws one proposal.
func (s *sheet) proposal(p *proposal) {
	s.line("")
	wider := ""
	if p.Wider {
		wider = "  " + s.warn("affects more than the scope you gave")
	}
	s.line("%s  %s%s", s.bold(strconv.Itoa(p.Rank)+"  "+p.Title), s.dim(term.Tidy(p.Toolkit)), wider)
	if v := p.Preview; v != nil {
		s.line("   %s", s.would(v))
		for _, w := range v.Warnings {
			s.line("   %s %s", s.warn("warning:"), term.Tidy(w.Detail))
		}
	}
	s.line("   %s", term.Tidy(p.Why))
	s.line("   Remaining risk: %s", term.Tidy(p.LeavesOpen))
	s.line("   Time to take effect: %s", term.Tidy(p.Speed))
	s.line("   Lifting restores everything %s.", term.Tidy(p.Reversible))
	s.line("   %s", s.bold(p.Command))
}

// would says a preview in one line.
func (s *sheet) would(v *api.Preview) string {
	var parts []string
	if v.Known(v.Requests) && v.ShareOfTraffic != nil {
		parts = append(parts, v.Qualify(v.Requests, words.Number(*v.Requests))+" of "+words.Number(v.Coverage.Recorded)+" recorded requests ("+term.Percent(*v.ShareOfTraffic)+") "+s.bar(*v.ShareOfTraffic))
	} else {
		parts = append(parts, "number of affected requests unknown")
	}
	if v.Undecided != nil && *v.Undecided > 0 {
		parts = append(parts, words.Number(*v.Undecided)+" more may be affected")
	}
	for _, n := range []struct {
		n   *int64
		one string
	}{{v.Users, "user"}, {v.Orgs, "organization"}, {v.Keys, "API key"}} {
		if v.Known(n.n) {
			parts = append(parts, v.Qualify(n.n, words.Plural(*n.n, n.one)))
		}
	}
	if v.LiveStreams != nil && *v.LiveStreams > 0 {
		parts = append(parts, words.Plural(*v.LiveStreams, "running request")+" would be ended")
	}
	if why := v.LeftOut(); why != "" {
		parts = append(parts, why)
	}
	return "Impact: " + strings.Join(parts, ", ")
}

// applyProposal posts one of the proposals.
func (c *command) applyProposal(ctx context.Context, cl *term.Client, s *situation, rank int, o *options) error {
	if err := c.Need(&s.Reason, "--reason", "what happened"); err != nil {
		return err
	}
	for_, err := term.Waiting(o.wait)
	if err != nil {
		return err
	}
	s.Preview = new(bool)
	l, err := c.ask(ctx, cl, s)
	if err != nil {
		return err
	}
	if rank < 1 || rank > len(l.Proposals) {
		return term.Usagef("Pass --apply with a number from 1 to "+strconv.Itoa(len(l.Proposals))+".", "There is no suggestion number %d.", rank)
	}
	p := &l.Proposals[rank-1]
	params, err := asParams(&p.Correction.Params)
	if err != nil {
		return err
	}
	d := &term.Draft{Params: params, NewCorrection: api.NewCorrectionFrom(p.Correction)}
	d.Fallback, d.PublicReason = o.texts.Fallback, o.texts.PublicReason
	if o.lasting != "" {
		if d.For, err = term.Lasting("--for", o.lasting); err != nil {
			return err
		}
	}
	if c.asks(d, o.yes) && !c.agreed(ctx, cl, d) {
		c.Printf("Canceled. Nothing has changed.\n")
		return term.Exits(term.ExitFailed, "not confirmed")
	}
	return c.applyOrAsk(ctx, cl, d, o, for_, "")
}
