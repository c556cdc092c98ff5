package restrict

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/propose"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

// situation is what is known of a threat.
type situation api.ProposalRequest

// proposal is one proposed correction and the command that applies it.
type proposal struct {
	api.Proposal
	Command string        `json:"command"`
	action  *words.Action // the typed form of Command
}

type proposals struct {
	Threat    propose.Threat `json:"threat"`
	Proposals []proposal     `json:"proposals"`
	Playbooks []string       `json:"playbooks,omitempty"`
}

// suggestOptions are the flags of andon corrections suggest.
type suggestOptions struct {
	situation situation
	scope     ScopeFlags
	noPreview bool
	apply     int
	// Of these, a proposal takes the fallback, the public reason, how long it lasts, the wait and yes.
	correction options
}

func (c *command) suggestCmd() *cobra.Command {
	var o suggestOptions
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
		RunE: func(cmd *cobra.Command, args []string) error { return c.suggest(cmd, args, &o) },
	}
	o.scope.Add(cmd, "key")
	f := cmd.Flags()
	_ = f.MarkHidden("except") // Both are refused, with a hint.
	_ = f.MarkHidden("except-when")
	f.StringVar(&o.situation.Detector, "detector", "", "name of a configured classifier that detects the threat")
	f.StringArrayVar(&o.situation.Patterns, "pattern", nil, "text that identifies the harmful requests or responses")
	f.StringVar(&o.situation.Version, "good-version", "", "earlier model version that is safe to roll back to")
	f.StringSliceVar(&o.situation.Trusted, "trusted", nil, "organizations that should keep their access")
	f.StringSliceVar(&o.situation.Linked, "linked", nil, "how to recognize other accounts of the same caller: org, or names of attributes")
	f.StringVar(&o.situation.Reason, "reason", "", "reason for the correction, for the audit log")
	f.StringVar(&o.situation.Incident, "incident", "", "ID of the incident that the correction belongs to")
	f.BoolVar(&o.noPreview, "no-preview", false, "do not estimate the impact of each suggestion")
	f.IntVar(&o.apply, "apply", 0, "apply the suggestion with this `number` (needs --reason)")
	f.StringVar(&o.correction.texts.Fallback, "fallback", "", "with --apply: model to serve instead, or none")
	f.StringVar(&o.correction.lasting, "for", "", "with --apply: duration of the correction, such as 2h or 7d (default: until lifted)")
	f.StringVar(&o.correction.texts.PublicReason, "public-reason", "", "with --apply: explanation that callers see")
	f.BoolVar(&o.correction.yes, "yes", false, "with --apply: do not ask for confirmation")
	term.MustNotBeEmpty(cmd, "fallback", "for")
	term.CheckIDsIn(cmd, "incident")
	term.AddWait(cmd, &o.correction.wait)
	term.SetCommonFlags(cmd, "incident apply reason for pattern fallback good-version")
	return cmd
}

func (c *command) suggest(cmd *cobra.Command, args []string, o *suggestOptions) error {
	ctx := cmd.Context()
	cl, err := c.Client()
	if err != nil {
		return err
	}
	if len(args) == 0 {
		return c.listThreats(ctx, cl)
	}
	if strings.Contains(args[0], "=") {
		return term.Usagef(listThreatsHint, "The first argument must be the name of a threat, such as account_misuse.")
	}
	s := &o.situation
	s.Threat = threatName(args[0])
	if err := s.scope(&o.scope, args[1:]); err != nil {
		return cmp.Or(unknownThreat(ctx, cl, s.Threat), err)
	}
	if cmd.Flags().Changed("apply") {
		return c.applyProposal(ctx, cl, s, o.apply, &o.correction)
	}
	if o.correction.texts.Fallback != "" || o.correction.lasting != "" || o.correction.texts.PublicReason != "" {
		return term.Usagef("Add --apply with the number of a suggestion, or remove these flags.",
			"--fallback, --for and --public-reason work only when you apply a suggestion.")
	}
	if o.noPreview {
		s.Preview = new(false)
	}
	return c.listProposals(ctx, cl, s)
}

var listThreatsHint = term.Textf("To list the threats: %s", words.Suggest.With())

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
	l, err := term.Do(ctx, cl, ops.Call(ops.ListThreats))
	if err != nil {
		return nil
	}
	for _, t := range l.Threats {
		if t.Name == name {
			return nil
		}
	}
	return term.Usagef(listThreatsHint, "%q is not a known threat.", name)
}

func (c *command) listThreats(ctx context.Context, cl *term.Client) error {
	list, err := term.Do(ctx, cl, ops.Call(ops.ListThreats))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(list)
	}
	for i, t := range list.Threats {
		if i > 0 {
			c.Printf("\n")
		}
		c.Printf("%s  %s\n", term.Heading(term.Tidy(t.Name)), term.Tidy(t.Title))
		c.Printf("  %s\n", term.Tidy(t.Definition))
		c.Printf("  %s\n", term.Faint("Useful details: "+term.Tidy(t.Helps)))
	}
	return nil
}

// fetchProposals returns the proposals for a situation, each with the command that applies it.
func (c *command) fetchProposals(ctx context.Context, cl *term.Client, s *situation) (proposals, error) {
	list, err := term.Do(ctx, cl, ops.Send(ops.ProposeCorrections, api.ProposalRequest(*s)))
	if err != nil {
		return proposals{}, err
	}
	out := proposals{Threat: list.Threat, Playbooks: list.Playbooks}
	for _, p := range list.Proposals {
		action := cmp.Or(c.findCommand(&p.Correction), s.applyByRank(p.Rank))
		out.Proposals = append(out.Proposals, proposal{Proposal: p, Command: action.Command(), action: action})
	}
	return out, nil
}

func (c *command) listProposals(ctx context.Context, cl *term.Client, s *situation) error {
	l, err := c.fetchProposals(ctx, cl, s)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(l)
	}
	c.Printf("%s  %s\n", term.Heading(term.Tidy(l.Threat.Title)), term.Tidy(l.Threat.Definition))
	if len(l.Proposals) > 0 && l.Proposals[0].Preview != nil {
		c.printCoverage(&l.Proposals[0].Preview.Coverage)
	}
	for i := range l.Proposals {
		c.printProposal(&l.Proposals[i])
	}
	c.Printf("\n")
	for _, name := range l.Playbooks {
		c.Printf("The plan has a playbook for this threat: %s\n", showPlaybook.On(name))
	}
	c.Printf("Nothing has changed.\n")
	c.PrintHint("For more targeted suggestions, name the callers, or add --pattern (a filter), --tool or --good-version (a rollback).")
	if !c.recommendCounted(ctx, cl, s.Incident) {
		c.recommendProposal(l.Proposals)
	}
	return nil
}

// recommendCounted prints what has become of an incident's requests. It reports whether it has also suggested the
// incident's own step, which beats the catalog because it was tried on those requests.
func (c *command) recommendCounted(ctx context.Context, cl *term.Client, incidentID string) bool {
	if incidentID == "" {
		return false
	}
	in, err := term.Do(ctx, cl, ops.Call(ops.GetIncident, incidentID))
	if err != nil || in.MatchingRequests == nil {
		return false
	}
	c.Printf("%s\n", in.MatchingRequests.Describe())
	if in.Step == nil || !in.Step.Action.Is(words.Block, words.Filter, words.Rollback) && in.Agent == nil {
		return false
	}
	c.PrintStep(in.Step, in.NextStep)
	return true
}

// recommendProposal suggests the first proposal that would have changed a recorded request, unless it is drastic.
func (c *command) recommendProposal(all []proposal) {
	index := slices.IndexFunc(all, func(p proposal) bool { return !changesNothing(p.Preview) })
	if index < 0 || all[index].Correction.Kind == correction.Stop || all[index].Wider {
		return
	}
	if index == 0 {
		c.Printf("The first suggestion is the least disruptive.")
	} else {
		c.Printf("Suggestion %d is the least disruptive one that affects recent requests.", all[index].Rank)
	}
	c.Printf(" After you apply it, check that the problem has stopped.\n")
	c.PrintNext(all[index].action)
}

// changesNothing reports whether there are recorded requests, and a correction is known to affect none of them.
func changesNothing(v *api.Preview) bool {
	if v == nil || v.Coverage.Recorded == 0 || !v.Known(v.Requests) {
		return false
	}
	return *v.Requests == 0 && (v.Undecided == nil || *v.Undecided == 0)
}

func (c *command) printProposal(p *proposal) {
	heading := term.Textf("%s", term.Heading(strconv.Itoa(p.Rank)+"  "+term.Tidy(p.Title)))
	toolkit := term.Textf("%s", term.Faint(term.Tidy(p.Toolkit)))
	var wider term.Text
	if p.Wider {
		wider = term.Textf("%s", term.Caution("affects more than the scope you gave"))
	}
	c.Printf("\n%s\n", term.JoinTexts("  ", heading, toolkit, wider))
	if v := p.Preview; v != nil {
		c.Printf("   Impact: %s\n", summarizePreview(v))
		for _, w := range v.Warnings {
			c.Printf("   %s %s\n", term.Warning, term.Prose(term.Tidy(w.Detail)))
		}
	}
	c.Printf("   %s\n", term.Prose(term.Tidy(p.Why)))
	c.Printf("   Remaining risk: %s\n", term.Prose(term.Tidy(p.LeavesOpen)))
	c.Printf("   Time to take effect: %s\n", term.Tidy(p.Speed))
	c.Printf("   Lifting restores everything %s.\n", term.Tidy(p.Reversible))
	c.Printf("   %s\n", term.Emphasize(term.TextOf(p.action)))
}

// summarizePreview says the impact of a correction in one line.
func summarizePreview(v *api.Preview) term.Text {
	requests := term.Textf("number of affected requests unknown")
	if v.Known(v.Requests) && v.ShareOfTraffic != nil {
		requests = term.Textf("%s of %s recorded requests (%s) %s", v.Qualify(v.Requests, words.Number(*v.Requests)),
			words.Number(v.Coverage.Recorded), term.Percent(*v.ShareOfTraffic), drawBar(*v.ShareOfTraffic))
	}
	var parts []string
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
	return term.JoinTexts(", ", requests, term.TextOf(strings.Join(parts, ", ")))
}

// applyProposal posts one of the proposals.
func (c *command) applyProposal(ctx context.Context, cl *term.Client, s *situation, rank int, o *options) error {
	if err := c.Need(&s.Reason, "--reason", "what happened"); err != nil {
		return err
	}
	wait, err := term.Waiting(o.wait)
	if err != nil {
		return err
	}
	s.Preview = new(bool)
	l, err := c.fetchProposals(ctx, cl, s)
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
		return c.reportCanceled()
	}
	return c.applyOrAsk(ctx, cl, d, o, wait)
}
