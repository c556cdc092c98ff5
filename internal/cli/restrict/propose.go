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
		Use: "propose [THREAT] [org=NAME | user=NAME | …]", Short: "What answers a threat: the narrowest corrections that suffice, in order",
		Long: `Show which corrections answer a threat, the narrowest that suffices first, each with what it
would do and the command that applies it. Nothing is applied. Without THREAT it lists the
built-in threats and those of your plan. The more you say of what is known (callers, models, tools, uses, texts that give it
away), the narrower the first proposal is.`,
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
				return term.Usagef("the threats are in: andon corrections suggest", "give the threat first")
			}
			if err := s.scope(&scope, args[1:]); err != nil {
				return cmp.Or(unknownThreat(cmd.Context(), cl, s.Threat), err)
			}
			if cmd.Flags().Changed("apply") {
				return c.applyProposal(cmd.Context(), cl, &s, apply, &o)
			}
			if o.texts.Fallback != "" || o.lasting != "" || o.texts.PublicReason != "" {
				return term.Usagef("add --apply with the number of a proposal, or leave them out", "--fallback, --for and --public-reason need --apply")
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
	f.StringVar(&s.Detector, "detector", "", "a configured classifier that recognises it")
	f.StringArrayVar(&s.Patterns, "pattern", nil, "a text by which it is recognised")
	f.StringVar(&s.Version, "good-version", "", "an earlier version that is known to be good")
	f.StringSliceVar(&s.Trusted, "trusted", nil, "orgs that may go on")
	f.StringSliceVar(&s.Linked, "linked", nil, "org, or attributes, by which accounts of one subject are known")
	f.StringVar(&s.Reason, "reason", "", "why; recorded with the corrections")
	f.StringVar(&s.Incident, "incident", "", "incident it belongs to")
	f.BoolVar(&blind, "no-preview", false, "do not ask what each would do")
	f.IntVar(&apply, "apply", 0, "apply the proposal of this `number` (needs --reason)")
	f.StringVar(&o.texts.Fallback, "fallback", "", "with --apply: model to serve instead, or none")
	f.StringVar(&o.lasting, "for", "", "with --apply: how long, such as 2h or 7d (default: until lifted)")
	f.StringVar(&o.texts.PublicReason, "public-reason", "", "with --apply: why, for callers")
	term.MustNotBeEmpty(cmd, "fallback", "for")
	term.AddWait(cmd, &o.wait)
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
		return term.Usagef("leave it out, and add it to the command that is proposed", "a proposal has no --except")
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
	return term.Usagef("the threats are in: andon corrections suggest", "%q is not a known threat", name)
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
		sh.line("  %s", sh.dim("it helps to know "+term.Tidy(t.Helps)))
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
		sh.coverage(&l.Proposals[0].Preview.Coverage, c.Now())
	}
	for i := range l.Proposals {
		sh.proposal(&l.Proposals[i])
	}
	sh.line("")
	for _, name := range l.Playbooks {
		sh.line("The plan has a playbook for this threat: %s", words.Command("playbooks", "show", name))
	}
	sh.line("nothing was applied")
	return sh.flush()
}

// proposal draws one proposal.
func (s *sheet) proposal(p *proposal) {
	s.line("")
	wider := ""
	if p.Wider {
		wider = "  " + s.warn("reaches further than was asked for")
	}
	s.line("%s  %s%s", s.bold(strconv.Itoa(p.Rank)+"  "+p.Title), s.dim(term.Tidy(p.Toolkit)), wider)
	if v := p.Preview; v != nil {
		s.line("   %s", s.would(v))
		for _, w := range v.Warnings {
			s.line("   %s %s", s.warn("warning:"), term.Tidy(w.Detail))
		}
	}
	s.line("   %s", term.Tidy(p.Why))
	s.line("   leaves open: %s", term.Tidy(p.LeavesOpen))
	s.line("   takes effect in %s; lifting gives back all %s", term.Tidy(p.Speed), term.Tidy(p.Reversible))
	s.line("   %s", s.bold(p.Command))
}

// would says a preview in one line.
func (s *sheet) would(v *api.Preview) string {
	var parts []string
	if v.Known(v.Requests) && v.ShareOfTraffic != nil {
		parts = append(parts, v.Qualify(v.Requests, term.Number(*v.Requests))+" of "+term.Number(v.Coverage.Recorded)+" recorded requests ("+term.Percent(*v.ShareOfTraffic)+") "+s.bar(*v.ShareOfTraffic))
	} else {
		parts = append(parts, "requests: not known")
	}
	if v.Undecided != nil && *v.Undecided > 0 {
		parts = append(parts, term.Number(*v.Undecided)+" more cannot be told")
	}
	for _, n := range []struct {
		n   *int64
		one string
	}{{v.Users, "user"}, {v.Orgs, "org"}, {v.Keys, "key"}} {
		if v.Known(n.n) {
			parts = append(parts, v.Qualify(n.n, term.Plural(*n.n, n.one)))
		}
	}
	if v.LiveStreams != nil {
		parts = append(parts, term.Number(*v.LiveStreams)+" running would be cut")
	}
	if why := v.LeftOut(); why != "" {
		parts = append(parts, why)
	}
	return strings.Join(parts, ", ")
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
		return term.Usagef("--apply 1 to "+strconv.Itoa(len(l.Proposals)), "there is no proposal %d", rank)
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
	if c.asks(d, false) && !c.agreed(ctx, cl, d) {
		c.Printf("nothing was done\n")
		return term.Exits(term.ExitFailed, "not confirmed")
	}
	return c.apply(ctx, cl, d, "", for_, "")
}
