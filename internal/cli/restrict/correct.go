package restrict

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
)

// options are the flags that every correction verb has.
type options struct {
	scope                          ScopeFlags
	texts                          correction.Correction // only its text fields are set
	idempotency                    string
	lasting, reviewIn, start, wait string
	share                          float64
	shadow, preview, yes           bool
	glass, unheld                  bool
	evidence                       term.EvidenceFlags
}

func (o *options) add(cmd *cobra.Command) {
	o.scope.Add(cmd, "key")
	f := cmd.Flags()
	for field, text := range o.texts.Texts() {
		f.StringVar(text, strings.ReplaceAll(field.Name, "_", "-"), "", field.FlagHelp)
	}
	term.MarkRequired(f, "reason")
	f.StringVar(&o.lasting, "for", "", "how long, such as 2h or 7d (default: until lifted)")
	f.StringVar(&o.reviewIn, "review-in", "", "when an operator reviews it, such as 2h (default 24h without --for); it stays in force")
	f.StringVar(&o.start, "start", "", "when it begins, such as 10m or \"tomorrow 12:00\"")
	f.Var(&term.ShareValue{To: &o.share, Flag: "share"}, "share", "part of the callers, always the same ones: 0.1 or 10%")
	f.BoolVar(&o.shadow, "shadow", false, "count what it would do, change nothing")
	f.BoolVar(&o.preview, "preview", false, "show what it would reach, apply nothing")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	f.StringVar(&o.idempotency, "idempotency-key", "", "same key, same correction (default: a new one)")
	term.AddBreakGlass(cmd, &o.glass)
	f.BoolVar(&o.unheld, "override-hold-down", false, "do not switch dependent systems to their fallback first; --reason says why")
	o.evidence.Add(cmd)
	term.AddWait(cmd, &o.wait)
}

// correct builds the command of a verb.
func (c *command) correct(v *verb) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: v.use, Short: v.short, Long: v.long, Example: v.example,
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := c.draft(v, &o, args)
			if err != nil {
				return err
			}
			wait, err := term.Waiting(o.wait)
			if err != nil {
				return err
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			if o.preview {
				return term.NotYet(c.preview(cmd.Context(), cl, d, o.glass), cmd.Name(), d.Params)
			}
			if (c.asks(d, o.yes) || c.stricter(cmd.Context(), cl, d, o.yes)) && !c.agreed(cmd.Context(), cl, d) {
				c.Printf("nothing was done\n")
				return term.Exits(term.ExitFailed, "not confirmed")
			}
			return term.NotYet(c.apply(cmd.Context(), cl, d, o.idempotency, wait, o.evidence.Query(pinQuery(cmd, term.CommandQuery(o.glass, o.unheld)))), cmd.Name(), d.Params)
		},
	}
	o.add(cmd)
	if v.flags != nil {
		v.flags(cmd)
	}
	term.MustNotBeEmpty(cmd, "for", "start")
	if v.kind != correction.Stop { // which has the model's own fallback without one
		term.MustNotBeEmpty(cmd, "fallback")
	}
	return cmd
}

func (c *command) draft(v *verb, o *options, args []string) (*term.Draft, error) {
	args = append([]string(nil), args...)
	p, err := v.params(&args, c.Now())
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
	if all := o.scope.reached(); v.kind == correction.Stop && c.Interactive && !all.All && !term.Given(all) {
		model := ""
		if err := c.Need(&model, "MODEL", "such as sim-large; they are in: andon models"); err != nil {
			return nil, err
		}
		all.Models = append(all.Models, model)
	}
	scope, except, err := o.scope.Scopes()
	if err != nil {
		return nil, err
	}
	if !o.preview {
		if err := c.Need(&o.texts.Reason, "--reason", "what happened"); err != nil {
			return nil, err
		}
	}
	d := &term.Draft{Params: p, NewCorrection: api.NewCorrectionFrom(o.texts)}
	d.Kind, d.Scope, d.Except, d.Share = v.kind, scope, except, o.share
	d.Reason = cmp.Or(d.Reason, "preview")
	if o.shadow {
		d.Mode = correction.Shadow
	}
	if by, ok := p["acknowledge_by"].(correction.Duration); ok {
		d.AcknowledgeIn = by
		delete(p, "acknowledge_by")
	}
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
	if o.reviewIn != "" {
		if d.ReviewIn, err = term.Lasting("--review-in", o.reviewIn); err != nil {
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

// agreed shows the consequence and asks. A preview that fails does not stand in
// the way of a stop: it is shown as not known.
func (c *command) agreed(ctx context.Context, cl *term.Client, d *term.Draft) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	streams := "running streams: not known"
	var p api.Preview
	if err := cl.Do(ctx, http.MethodPost, "/corrections/preview", nil, d, &p); err == nil && p.LiveStreams != nil {
		streams = term.Plural(*p.LiveStreams, "running stream") + " would be cut"
	}
	text := term.Tidy(d.Describe()) + "\n"
	for _, m := range term.Meant(p.Named) {
		text += m + "\n"
	}
	if sessions := term.Sessions(p.Sessions, p.MoreSessions); sessions != "" {
		text += "sessions: " + term.Tidy(sessions) + "\n"
	}
	if known := coverageLine(&p.Coverage); known != "" {
		text += known + "\n"
	}
	for _, w := range p.Warnings {
		text += "warning: " + term.Tidy(w.Detail) + "\n"
	}
	if fallen := c.Fallbacks(ctx, cl, d, p.Instead); len(fallen) > 0 {
		streams += "; callers of " + strings.Join(fallen, "; of ")
	}
	if d.Kind == correction.Stop {
		text += authority.GoodFaith + "\n"
	}
	return c.Confirm(text + streams + ". Go on?")
}

func (c *command) apply(ctx context.Context, cl *term.Client, d *term.Draft, key string, wait time.Duration, query string) error {
	if key == "" {
		key = rand.Text()
	}
	sent := time.Now()
	var v api.Correction
	err := cl.Do(ctx, http.MethodPost, "/corrections"+query, apiclient.Once(key), d, &v)
	if err != nil {
		return err
	}
	if v.Params.Pin != "" { // "previous" is a version by now
		d.Params["pin"] = v.Params.Pin
	}
	if len(v.Scope.Keys) > 0 { // ids, where secrets were given
		d.Scope.Keys = v.Scope.Keys
	}
	o := term.Outcome{What: d.Describe(), Undo: "andon lift " + v.ID, Warn: v.Warnings, Named: v.Named, Instead: v.Instead}
	if slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == "already" }) { // another operator has made it
		o.What, o.Undo = term.Words(&v.Correction), ""
	}
	err = c.Settle(ctx, cl, v.ID, sent, wait, o)
	if c.Output != "json" {
		if sessions := term.Sessions(v.Reached, v.ReachedMore); sessions != "" {
			c.Printf("sessions: %s\n", sessions)
		}
		for _, f := range c.Fallbacks(ctx, cl, d, v.Instead) {
			c.Printf("callers of %s; --fallback none refuses them\n", f)
		}
		c.covered(ctx, cl, d)
	}
	c.worksAfter(ctx, cl, &v, d, sent, wait)
	c.Next(ctx, v.Incident)
	c.offerIncident(ctx, cl, &v)
	return err
}
