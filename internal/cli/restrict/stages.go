package restrict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
	"andon/internal/lib/yamlfile"
	"andon/internal/ops"
	"andon/plan"
	"andon/recovery/stage"
)

// stageFlags are the flags that give or change the stages of a restoration.
type stageFlags struct {
	set                                             *pflag.FlagSet
	file, shares, by, soak, pass, breach, unwatched string
	samples                                         int64
	watch                                           []string
}

func (f *stageFlags) add(cmd *cobra.Command) {
	f.set = pflag.NewFlagSet("stages", pflag.ContinueOnError)
	f.set.StringVar(&f.file, "file", "", "YAML or JSON file with the stages, in the format of the plan's restoration section")
	f.set.StringVar(&f.shares, "stages", "", "percentage of the restricted callers that each stage serves, such as 10%,50%,100%")
	f.set.StringVar(&f.by, "by", "", "what the percentages are drawn by: user (default), key, org, or claimed_user for the user IDs that your application sends")
	f.set.StringVar(&f.soak, "soak", "", "how long Andon watches each stage before it can pass, from 1s to 30d")
	f.set.Int64Var(&f.samples, "samples", 0, "number of requests that each stage needs before it can pass")
	f.set.StringVar(&f.pass, "pass", "", "CEL expression that must be true for a stage to pass; replaces the pass gate of every stage")
	f.set.StringVar(&f.breach, "breach", "", "CEL expression that restricts access again once it is true; replaces the breach gate of every stage")
	f.set.StringSliceVar(&f.watch, "watch", nil, `detectors that check every restored request; gates read their matches as "finds"`)
	f.set.StringVar(&f.unwatched, "unwatched", "", "how long a stage that has not passed stays open without gateway data, from 2s to 24h (default 5m)")
	cmd.Flags().AddFlagSet(f.set)
}

// stages returns what the flags ask for. If they change stages without a file, base is asked for those.
func (f *stageFlags) stages(base func() (stage.Stages, error)) (s stage.Stages, err error) {
	changes := f.shares != "" || f.by != "" || f.soak != "" || f.pass != "" || f.breach != "" || f.set.Changed("samples")
	if f.file != "" {
		s, err = readStages(f.file)
	} else if changes {
		s, err = base()
	}
	if err != nil {
		return s, err
	}
	if f.shares != "" {
		first := s.Steps[0]
		s.Steps = nil
		for text := range strings.SplitSeq(f.shares, ",") {
			share, err := term.ReadShare("", strings.TrimSpace(text))
			if err != nil {
				return s, term.Usagef("Use percentages above 0% and up to 100%, as in --stages 10%,50%,100%.", "%q in --stages is not a valid percentage.", text)
			}
			s.Steps = append(s.Steps, stage.Stage{Share: &share, By: first.By, Soak: first.Soak, Samples: first.Samples, Pass: first.Pass, Breach: first.Breach})
		}
	}
	for i := range s.Steps {
		x := &s.Steps[i]
		x.By = cmp.Or(f.by, x.By)
		if x.Pass, x.Breach = cmp.Or(f.pass, x.Pass), cmp.Or(f.breach, x.Breach); f.set.Changed("samples") {
			x.Samples = &f.samples
		} else if f.pass != "" && f.file == "" && *x.Samples <= 1 {
			x.Samples = nil // a default, which depends on the gate
		}
		if f.soak != "" {
			if x.Soak, err = term.Lasting("--soak", f.soak); err != nil {
				return s, err
			}
		}
	}
	if f.watch != nil {
		s.Watch = f.watch
	}
	if f.unwatched != "" {
		s.Unwatched, err = term.Lasting("--unwatched", f.unwatched)
	}
	return s, err
}

// located changes an error about a field of the stages, so that it names the flag or file that has set the field.
func (f *stageFlags) located(err error, output string) error {
	p, ok := errors.AsType[*term.Problem](err)
	if !ok || output == "json" { // programs read the field of the API
		return err
	}
	m := stageField.FindStringSubmatch(p.Field)
	if m == nil {
		return err
	}
	flag := m[1] + m[2]
	if flag == "" || flag == "share" {
		flag = "stages"
	}
	if f.set.Changed(flag) {
		p.Field = "--" + flag
	} else if f.file != "" {
		p.Field = f.file + ": " + p.Field
	}
	return err
}

// stageField matches a field of stage.Stages, with the name of a setting or of a field of a step.
var stageField = regexp.MustCompile(`^(?:(watch|unwatched|every)|steps(?:\[\d+\])?\.?(\w*))`)

func readStages(file string) (s stage.Stages, err error) {
	from, err := os.Open(file)
	if err != nil {
		return s, err
	}
	defer from.Close()
	data, err := io.ReadAll(io.LimitReader(from, plan.MaxFileBytes+1))
	if err != nil {
		return s, err
	}
	if len(data) > plan.MaxFileBytes {
		return s, fmt.Errorf("the file %s is larger than the limit of %d KiB; pass a file that contains only the stages", file, plan.MaxFileBytes>>10)
	}
	r := &yamlfile.Reader{Tag: "json", MaxWords: 60000, Places: map[string]yamlfile.Place{}}
	r.Read(file, data, &s)
	var faults []error
	for i := range r.Faults {
		faults = append(faults, &r.Faults[i])
	}
	if faults == nil && len(s.Steps) == 0 {
		return s, fmt.Errorf("the file %s defines no stages; list at least one under \"steps\"", file)
	}
	return s, errors.Join(faults...)
}

// stepsOf returns the stages of a restoration, without the first few.
func stepsOf(v *api.Restoration, without int) (s stage.Stages, err error) {
	if v.Steps[0].Concealed() { // Sending them back would replace their hidden gates and scopes with the defaults.
		return s, term.Usagef("Run the command without flags that change stages, or ask an operator who can see the incident.",
			"You cannot change single values of these stages, because the incident is need-to-know and their conditions are hidden from you.")
	}
	for _, x := range v.Steps[min(without, len(v.Steps)-1):] {
		x.Named = nil // The control plane chooses the users again, and the organizations that return last.
		x.ExceptOrgs = nil
		s.Steps = append(s.Steps, x.Stage)
	}
	s.Watch, s.Every = v.Watch, v.Every
	_ = s.Unwatched.UnmarshalText([]byte(v.Unwatched)) // else the default applies
	return s, nil
}

// staged is a request to give access back in stages.
type staged struct {
	stageFlags
	restoreFlags
	incident     string
	follow       bool
	allVersions  bool
	announcement api.Announcement
}

// restoreInStages starts a restoration of corrections, or of those of an incident.
func (c *command) restoreInStages(cmd *cobra.Command, ids []string, o *staged) error {
	err := c.startRestoration(cmd, ids, o)
	problem, isProblem := errors.AsType[*term.Problem](err)
	namesIncident := len(ids) == 1 && strings.HasPrefix(ids[0], "i-")
	if isProblem && problem.Code == "not_in_force" && namesIncident { // Its corrections ended while this command ran.
		problem.Hint = cmp.Or(c.SuggestStep(cmd.Context(), ids[0]).Plain(), problem.Hint)
	}
	return o.located(err, c.Output)
}

func (c *command) startRestoration(cmd *cobra.Command, ids []string, o *staged) error {
	ctx := cmd.Context()
	cl, err := c.Client()
	if err != nil {
		return err
	}
	body, err := c.draftRestoration(ctx, cl, ids, o)
	if err != nil {
		return err
	}
	start := ops.Send(ops.StartRestoration, body).WithFlag("break_glass", o.glass)
	if c.Output == "json" && !o.preview {
		return c.sendRestoration(ctx, start, o.wait, o.follow)
	}
	preview, err := previewRestoration(ctx, cl, body, o.glass)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(&preview)
	}
	asks := c.Interactive && !o.yes
	if o.preview || asks {
		c.printRestorePreview(&preview)
	}
	switch {
	case o.preview:
		c.printRestoreHints(ctx, &preview, ids, cmd.LocalFlags())
		return nil
	case preview.Command.LacksApprovers():
		return c.refuseWithoutApprovers(preview.Command.Excluded)
	case asks && !c.Confirm("Start this restoration?"):
		return c.reportCanceled()
	}
	return c.sendRestoration(ctx, start, o.wait, o.follow)
}

const tooFewApprovers = "This restoration needs approval, but too few other operators can give it."

// refuseWithoutApprovers ends a restoration before it makes an approval request that could only expire.
func (c *command) refuseWithoutApprovers(excluded *api.Exclusion) error {
	if excluded != nil {
		c.Printf("%s\nNothing has changed. Repeat this command when the approvers are on the list.\n", excluded.Explain())
		if excluded.Action != nil {
			c.PrintNext(excluded.Action)
		}
	} else {
		c.Printf("%s Nothing has changed.\n%s\n", tooFewApprovers, term.BreakGlassEffect)
		c.PrintNext(c.RepeatWithBreakGlass())
	}
	return term.Exits(term.ExitRefused, "too few operators can approve the restoration")
}

// draftRestoration turns the arguments and flags into a request. If the flags change single values of the stages, a
// preview supplies the rest.
func (c *command) draftRestoration(ctx context.Context, cl *term.Client, ids []string, o *staged) (api.NewRestoration, error) {
	corrections, err := c.correctionsOf(ctx, cl, ids, o)
	if err != nil {
		return api.NewRestoration{}, err
	}
	body := api.NewRestoration{Corrections: corrections, Incident: o.incident, Reason: o.reason, Announcement: o.announcement, AllVersions: o.allVersions}
	body.Stages, err = o.stages(func() (stage.Stages, error) {
		preview, err := previewRestoration(ctx, cl, body, o.glass)
		if err != nil {
			return stage.Stages{}, err
		}
		return stepsOf(&preview, 0)
	})
	return body, err
}

func previewRestoration(ctx context.Context, cl *term.Client, body api.NewRestoration, breaksGlass bool) (api.Restoration, error) {
	body.Preview = true
	return term.Do(ctx, cl, ops.Send(ops.StartRestoration, body).WithFlag("break_glass", breaksGlass))
}

// correctionsOf replaces the IDs of incidents by the corrections that their restoration lifts by default.
func (c *command) correctionsOf(ctx context.Context, cl *term.Client, args []string, o *staged) (ids []string, err error) {
	for _, arg := range args {
		for id := range strings.SplitSeq(strings.ToLower(arg), ",") {
			if !strings.HasPrefix(id, "i-") {
				ids = append(ids, id)
				continue
			}
			own, err := c.listRestorable(ctx, cl, id, o)
			if err != nil {
				return nil, err
			}
			ids = append(ids, own...)
		}
	}
	return ids, nil
}

// listRestorable returns the corrections that a restoration of an incident lifts by default.
func (c *command) listRestorable(ctx context.Context, cl *term.Client, id string, o *staged) ([]string, error) {
	in, err := term.Do(ctx, cl, ops.Call(ops.GetIncident, id))
	if err != nil {
		return nil, err
	}
	open, err := term.Do(ctx, cl, ops.Call(ops.ListRestorations).WithFlag("open", true))
	if err != nil {
		return nil, err
	}
	live := open.Restorations
	if o.glass { // It replaces those that wait for approval.
		live = slices.DeleteFunc(live, func(r api.Restoration) bool { return r.State == recovery.Waiting })
	}
	own := in.DefaultRestored(live)
	if len(own) == 0 { // The control plane then names the restoration that has them.
		own = in.DefaultRestored(nil)
	}
	var kept []string
	for _, stop := range in.Corrections {
		if stop.KeptBy != "" && !stop.Status.Ended() {
			kept = append(kept, stop.ID)
		}
	}
	if o.allVersions {
		own = append(own, kept...)
	}
	if len(own) == 0 && len(kept) > 0 {
		err := fmt.Errorf("there is nothing to restore, because incident %s only keeps faulty or untested versions stopped (%s)", id, words.And(kept))
		return nil, term.WithHint(err, "To give one of them back, pass the ID of its stop. To give all of them back, add --all-versions.")
	}
	if len(own) == 0 {
		return nil, c.explainNothingToRestore(ctx, id)
	}
	return own, nil
}

func (c *command) explainNothingToRestore(ctx context.Context, incident string) error {
	hint := c.SuggestStep(ctx, incident)
	if hint.IsEmpty() {
		hint = term.TextOf(words.ListCorrections.With())
	}
	return term.WithHint(fmt.Errorf("there is nothing to restore, because incident %s has no active corrections", incident), hint)
}
