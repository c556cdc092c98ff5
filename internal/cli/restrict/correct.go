package restrict

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// options are the flags that every correction verb has.
type options struct {
	keepsScope bool // The limit takes its scope from the one that it replaces.

	scope                          ScopeFlags
	texts                          correction.Correction // only its text fields are set
	idempotency                    string
	lasting, reviewIn, start, wait string
	share                          float64
	shadow, preview, yes           bool
	glass, unheld, quiet           bool
	acceptsUnknownVersion          bool     // only andon pin has this flag
	orgUsers                       []string // only andon block has this flag
	evidence                       term.EvidenceFlags

	hasMore    bool          // the command applies another correction after this one
	withCommon *words.Action // the typed command with --common, for the hint after a filter
}

func (o *options) add(cmd *cobra.Command) {
	o.scope.Add(cmd, "key")
	f := cmd.Flags()
	for field, text := range o.texts.Texts() {
		f.StringVar(text, strings.ReplaceAll(field.Name, "_", "-"), "", field.FlagHelp)
	}
	f.StringVar(&o.lasting, "for", "", "how long the correction lasts, such as 2h or 7d (default: until you lift it)")
	cmd.Flags().StringVar(&o.reviewIn, "remind-in", "", "when to ask whether the correction is still needed, such as 2h, or never (default 24h without --for; never for a budget)")
	f.StringVar(&o.start, "start", "", "when the correction starts, such as 10m or \"tomorrow 12:00\" (default: now)")
	f.Var(&term.ShareValue{To: &o.share, Flag: "share"}, "share", "restrict only a fixed sample of the callers in scope, such as 0.1 or 10%")
	f.BoolVar(&o.shadow, "shadow", false, "only count the requests that would be affected, without restricting them")
	f.BoolVar(&o.preview, "preview", false, "show the impact on recent requests without applying the correction")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation, and apply the correction even if Andon finds a mistake")
	f.StringVar(&o.idempotency, "idempotency-key", "", "unique text that makes retries safe: the same value never creates a second correction")
	term.AddBreakGlass(cmd, &o.glass)
	f.BoolVar(&o.unheld, "override-hold-down", false, "do not move dependent systems to their fallback model first; explain why in --reason")
	o.evidence.Add(cmd)
	term.AddWait(cmd, &o.wait)
}

// correct builds the command of a verb.
func (c *command) correct(v *verb) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: v.use, Short: v.short, Long: v.long, Example: v.example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Name() == "failover" {
				return c.runFailover(cmd, v, &o, args)
			}
			return c.suggestTool(cmd, args, c.runVerb(cmd, v, &o, args))
		},
	}
	o.add(cmd)
	if v.defaultReason == "" {
		term.MarkRequired(cmd.Flags(), "reason")
	} else {
		cmd.Flags().Lookup("reason").Usage = fmt.Sprintf("why the correction is needed, for operators and the audit log (default %q)", v.defaultReason)
	}
	term.SetCommonFlags(cmd, v.commonFlags)
	if slices.Contains([]string{"block", "allow-only", "prohibit", "filter"}, cmd.Name()) {
		cmd.Flags().BoolVar(&o.quiet, "quiet", false, "refuse with status 403 and no details; EU hosting services still owe users a statement of reasons (Digital Services Act, Article 17)")
	}
	if cmd.Name() == "block" {
		cmd.Flags().StringArrayVar(&o.orgUsers, words.OrgUsersFlag, nil, "block `ORG=USERS`, such as globex=u-1,u-2, with a correction of their own; repeat it for each organization")
	}
	if cmd.Name() == "pin" {
		cmd.Flags().BoolVar(&o.acceptsUnknownVersion, "unknown-version", false, "accept a version that no gateway has, although every request will then be refused")
	}
	if v.flags != nil {
		v.flags(cmd)
	}
	term.MustNotBeEmpty(cmd, "for", "start")
	if v.kind != correction.Stop { // which has the model's own fallback without one
		term.MustNotBeEmpty(cmd, "fallback")
	}
	return cmd
}

// runVerb previews or applies the correction that a command describes.
func (c *command) runVerb(cmd *cobra.Command, v *verb, o *options, args []string) error {
	args, err := takeFirstOrg(cmd, o, args)
	if err != nil {
		return err
	}
	d, err := c.draft(v, o, args)
	if err != nil {
		return err
	}
	if len(o.orgUsers) > 0 {
		return c.runForEachOrg(cmd, v, o, d)
	}
	return c.runDraft(cmd, v, o, d)
}

// runDraft previews or applies one correction.
func (c *command) runDraft(cmd *cobra.Command, v *verb, o *options, d *term.Draft) (err error) {
	ctx := cmd.Context()
	d.Prompt, err = c.readPromptOptions(v.prompt)
	if err != nil {
		return err
	}
	cl, wait, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	if o.keepsScope {
		if err := copyReplacedLimit(ctx, cl, d); err != nil {
			return err
		}
	}
	if o.preview {
		return c.preview(cmd, cl, d, o.glass)
	}
	o.withCommon = c.addCommonFlag(cmd)
	if !c.confirmPromptFilter(ctx, cl, d, o.yes) {
		return c.reportCanceled()
	}
	if c.asks(d, o.yes) && !c.agreed(ctx, cl, d) {
		return c.reportCanceled()
	}
	return c.applyOrAsk(ctx, cl, d, o, wait)
}

func (c *command) draft(v *verb, o *options, args []string) (*term.Draft, error) {
	args = append([]string(nil), args...)
	p, err := v.params(&args, c.Now())
	for _, warning := range v.warnings {
		c.Eprintf("%s %s\n", term.Warning, warning)
	}
	if err != nil {
		return nil, err
	}
	for i, a := range args {
		ok, err := term.Pair(a, &o.scope.reach)
		switch {
		case err != nil:
			return nil, err
		case ok:
		case v.bare == "model":
			models, err := term.Values(a, a)
			if err != nil {
				return nil, err
			}
			o.scope.reach.Models = append(o.scope.reach.Models, models...)
		default:
			return nil, term.Unnamed(args, i, "org", "user", "key", "model")
		}
	}
	if v.rescope != nil {
		if err := v.rescope(o.scope.reached(), p); err != nil {
			return nil, err
		}
	}
	if all := o.scope.reached(); v.kind == correction.Stop && c.Interactive && !all.All && !term.Given(all) {
		model := ""
		if err := c.Need(&model, "MODEL", "the model to stop, such as sim-large"); err != nil {
			return nil, err
		}
		all.Models = append(all.Models, model)
	}
	_, replaces := p["instead_of"]
	if replaces && !o.scope.reached().All && !term.Given(o.scope.reached()) {
		o.keepsScope = true
		o.scope.reached().All = true // A placeholder, so that the exceptions can be read.
	}
	scope, except, err := o.scope.Scopes()
	if err != nil {
		return nil, err
	}
	o.texts.Reason = cmp.Or(o.texts.Reason, v.defaultReason)
	if !o.preview {
		if err := c.Need(&o.texts.Reason, "--reason", "what happened"); err != nil {
			return nil, err
		}
	}
	d := &term.Draft{Params: p, NewCorrection: api.NewCorrectionFrom(o.texts)}
	d.Kind, d.Scope, d.Except, d.Share = v.kind, scope, except, o.share
	d.Reason, d.Quiet = cmp.Or(d.Reason, "preview"), o.quiet
	if o.shadow {
		d.Mode = correction.Shadow
	}
	if by, ok := p["acknowledge_by"].(correction.Duration); ok {
		d.AcknowledgeIn = by
		delete(p, "acknowledge_by")
	}
	d.InsteadOf, _ = p["instead_of"].(string)
	delete(p, "instead_of")
	if o.start != "" {
		if d.StartIn, d.StartsAt, err = term.Instant("--start", o.start, c.Now()); err != nil {
			return nil, err
		}
	}
	if o.lasting != "" {
		if d.For, err = term.Lasting("--for", o.lasting); err != nil {
			return nil, err
		}
	}
	d.NoReminder = o.reviewIn == noReminder
	if o.reviewIn != "" && !d.NoReminder {
		if d.ReviewIn, err = term.Lasting("--remind-in", o.reviewIn); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// asks tells whether a person has to confirm: a stop, a block of everything or of
// everybody else, or a pin, which refuses where the version is not to be had.
func (c *command) asks(d *term.Draft, yes bool) bool {
	if yes || !c.Interactive || c.Output == "json" || d.Mode == correction.Shadow {
		return false
	}
	_, pin := d.Params["pin"]
	return d.Kind == correction.Stop || d.Kind == correction.Access && (d.Scope.All || d.Params["mode"] == "allow_only") || pin
}

// applyOrAsk applies a correction. The operator has to accept its mistakes, or that a gateway would enforce
// a much stricter substitute.
func (c *command) applyOrAsk(ctx context.Context, cl *term.Client, d *term.Draft, o *options, wait time.Duration) error {
	err := c.apply(ctx, cl, d, o, wait)
	if accepted := c.AskConsent(err, o.yes); accepted != nil {
		d.Accept = append(d.Accept, accepted...)
		err = c.apply(ctx, cl, d, o, wait)
	}
	if !c.AcceptsSubstitute(err, o.yes) {
		return err
	}
	d.AcceptOlder = true
	return c.apply(ctx, cl, d, o, wait)
}

// agreed shows the consequence and asks. A preview that fails does not stand in
// the way of a stop: it is shown as not known.
func (c *command) agreed(ctx context.Context, cl *term.Client, d *term.Draft) bool {
	ctx, cancel := context.WithTimeout(ctx, previewPatience)
	defer cancel()
	streams := "The number of running requests that this would end is unknown"
	p, err := fetchPreview(ctx, cl, d)
	if err == nil && p.LiveStreams != nil {
		streams = "This would end " + words.Plural(*p.LiveStreams, "running request")
	}
	for _, fallback := range c.Fallbacks(ctx, cl, d, p.Instead) {
		streams += ". Callers of " + fallback
	}
	c.Eprintf("You are about to %s.\n", term.Tidy(d.DescribeEffect(&p).Imperative))
	if refusals := describeRefusals(&p); refusals != "" {
		c.Eprintf("%s\n", refusals)
	}
	for _, sentence := range slices.Concat(p.DescribeJobs(), p.Notices.Describe()) {
		c.Eprintf("%s\n", sentence)
	}
	for _, meant := range term.Meant(p.Named) {
		c.Eprintf("%s\n", meant)
	}
	if sessions := term.Sessions(p.Sessions, p.MoreSessions); sessions != "" {
		c.Eprintf("Agent sessions: %s\n", term.Tidy(sessions))
	}
	if known := cmp.Or(term.Tidy(p.OtherTraffic), coverageLine(selectCoverage(&p))); known != "" {
		c.Eprintf("%s\n", known)
	}
	for _, w := range p.Warnings {
		c.Eprintf("%s %s\n", term.Warning, term.Prose(term.Tidy(w.Detail)))
	}
	d.Accept = api.ListMistakes(p.Warnings) // One question covers them too.
	return c.Confirm(streams + ". Continue?")
}

// makeRequest returns the request that applies a draft.
func (o *options) makeRequest(d *term.Draft) ops.Request[api.Correction] {
	request := term.SendDraft(ops.CreateCorrection, d).WithFlag("break_glass", o.glass).WithQuery(o.evidence.Values())
	if o.unheld {
		request = request.With("hold_down", "override")
	}
	if o.acceptsUnknownVersion {
		request = request.With("unknown_version", "accept")
	}
	return request.WithHeader(apiclient.Once(cmp.Or(o.idempotency, rand.Text())))
}

func (c *command) apply(ctx context.Context, cl *term.Client, d *term.Draft, flags *options, wait time.Duration) error {
	sent := time.Now()
	v, err := term.Do(ctx, cl, flags.makeRequest(d))
	if err != nil {
		return err
	}
	o := term.Outcome{What: v.Title(), Undo: term.TextOf(words.Lift.On(v.ID)), Warn: v.Warnings, Named: v.Named, Instead: v.Instead}
	o.IsNew = true
	if d.InsteadOf != "" { // A lift would leave no limit at all, instead of restoring the earlier one.
		o.Undo = term.Text{}
	}
	if c.Output == "json" {
		return c.settleApplied(ctx, cl, &v, sent, wait, o)
	}
	fallbacks := c.Fallbacks(ctx, cl, d, v.Instead)
	o.Result = words.Join(" ", describeApplied(&v, len(fallbacks) > 0), describeDependents(&v))
	if f := v.Params.Filter; f != nil && f.Like != "" { // Unlike other corrections, this filter expires without --for.
		o.Result += " The filter expires " + words.Until(v.ExpiresAt, c.Now()) + "."
	}
	if v.IsFailover() && !v.ExpiresAt.IsZero() {
		o.Result += " The failover expires " + words.Until(v.ExpiresAt, c.Now()) + ", even if the provider is still failing."
	}
	o.Details = func() {
		if typed, stored := d.Scope.Users, v.Scope.Users; len(typed) == 1 && len(stored) == 1 && correction.IsPseudonym(stored[0]) && !correction.IsPseudonym(typed[0]) {
			c.Printf("%s is the pseudonym of user %s.\n", stored[0], words.QuoteInput(typed[0]))
		}
		if v.OtherTraffic != "" {
			c.Printf("%s\n", term.Tidy(v.OtherTraffic))
		}
		if sessions := term.Sessions(v.Reached, v.ReachedMore); sessions != "" {
			c.Printf("Agent sessions: %s\n", sessions)
		}
		for _, f := range fallbacks {
			if !v.IsFailover() {
				c.Printf("Callers of %s. To refuse their requests, use --fallback none.\n", f)
			} else if !isPlainFailover(&v) {
				c.Printf("Callers of %s.\n", f)
			}
		}
		if f := v.Params.Filter; f != nil && f.Action == "hold" && v.Mode != correction.Shadow {
			c.PrintHint("To allow or reject what it holds: %s", words.ListHeld.With())
		}
		c.reportCanceledJobs(ctx, cl, &v, d, sent, wait)
		if !v.IsOfAgents() { // The recent requests of other callers say nothing about an agent.
			c.reportImpact(ctx, cl, d, &v)
		}
		if !v.IsFailover() { // A failover is not meant to keep anyone from the model.
			c.PrintUnreachedIfNotable(v.Unreached)
		}
		c.offerRevocation(&v)
		if v.Incident != "" || v.Kind == correction.Stop { // Other corrections cause no notices.
			c.PrintSentNotices(ctx, cmp.Or(v.Incident, v.ID), v.AppliedAt)
		}
	}
	err = c.settleApplied(ctx, cl, &v, sent, wait, o)
	if flags.hasMore { // The next step depends on all of them.
		return err
	}
	c.offerIncident(ctx, cl, &v)
	c.explainPromptFilter(&v, flags.withCommon)
	if !c.SuggestRestoration(ctx, cl, &v) {
		c.suggestIncident(ctx, cl, &v)
	}
	c.Next(ctx, v.Incident)
	if v.Incident == "" && (v.Kind == correction.Access || v.Params.Filter.UsesFingerprint()) {
		c.NextOfCase(ctx, v.ID)
	}
	return err
}

// settleApplied is Settle for a new correction. It offers no undo if another operator has just made the same one.
func (c *command) settleApplied(ctx context.Context, cl *term.Client, v *api.Correction, sent time.Time, wait time.Duration, o term.Outcome) error {
	if slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == "already" }) {
		o.Result = "Correction " + v.ID + " already exists: " + v.Title() + "."
		o.Undo = term.Text{}
	} else {
		o.IsStop = v.Kind == correction.Stop && v.Mode != correction.Shadow && !v.CurrentStatus.Scheduled()
	}
	return c.Settle(ctx, cl, v.ID, sent, wait, o)
}

// describeApplied returns the result line of a new correction. It names the status of refusals only if no fallback
// model serves the requests, every gateway can refuse them, and all callers get the same status.
func describeApplied(v *api.Correction, hasFallback bool) string {
	wording := v.Wording()
	if v.CurrentStatus.Scheduled() {
		return fmt.Sprintf("Scheduled a correction to %s (%s).", wording.Imperative, v.ID)
	}
	if len(v.Reached) == 0 && slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == "unknown_session" }) {
		return fmt.Sprintf("No known agent session matches. Created a correction to %s (%s), in case it appears.", wording.Imperative, v.ID)
	}
	text, requests := fmt.Sprintf("%s (%s).", cmp.Or(v.ResultWithHeld, wording.Result), v.ID), "Affected requests"
	switch {
	case v.Mode == correction.Shadow, hasFallback, mayServeDependents(v), v.Fallback != "" && v.Fallback != correction.NoFallback:
		return text
	case len(v.Effect.ListServing()) > 0:
		return text
	case v.Action() == correction.ActionLimit && v.Params.OnExceed != "queue":
		requests = "Requests over the limit"
	case !v.Action().Refuses(), !v.Params.AcknowledgeBy.IsZero():
		return text
	case v.StopsAgents() && len(v.Scope.Sessions) == 1:
		requests = "Its requests"
	case v.Level() >= 2 && v.CoversWholeModels():
		requests = "New requests"
	}
	if v.StatusVaries {
		return fmt.Sprintf("%s %s are refused.", text, requests)
	}
	return fmt.Sprintf("%s %s get status %d.", text, requests, v.Status())
}
