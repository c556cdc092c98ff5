package restrict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/api"
	"andon/authority"
	"andon/internal/cli/term"
	"andon/internal/lib/yamlfile"
	"andon/recovery/stage"
)

// stageFlags are the flags that give or change the stages of a restoration.
type stageFlags struct {
	set                                         *pflag.FlagSet
	file, shares, soak, pass, breach, unwatched string
	samples                                     int64
	watch                                       []string
}

func (f *stageFlags) add(cmd *cobra.Command) {
	f.set = pflag.NewFlagSet("stages", pflag.ContinueOnError)
	f.set.StringVar(&f.file, "file", "", "YAML or JSON with steps, watch and unwatched, as under restoration in the plan")
	f.set.StringVar(&f.shares, "stages", "", "shares of the callers, such as 10%,50%,100%; each gets the soak, calls and gates of the first stage, and no who or cap")
	f.set.StringVar(&f.soak, "soak", "", "watched time of every stage, such as 10m")
	f.set.Int64Var(&f.samples, "samples", 0, "calls that every stage needs")
	f.set.StringVar(&f.pass, "pass", "", "CEL: every stage passes only if this is true; replaces its gate")
	f.set.StringVar(&f.breach, "breach", "", "CEL: access is restricted again as soon as this is true; replaces the gate of every stage")
	f.set.StringSliceVar(&f.watch, "watch", nil, "detectors whose matches count as finds")
	f.set.StringVar(&f.unwatched, "unwatched", "", "how long a stage that has not passed stays open without data; default 5m")
	cmd.Flags().AddFlagSet(f.set)
}

// given returns the name of a flag that was given; "" if none was.
func (f *stageFlags) given() (name string) {
	f.set.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			name = "--" + flag.Name
		}
	})
	return name
}

// stages returns what the flags ask for. If they change stages without a file, base is asked for those.
func (f *stageFlags) stages(base func() (stage.Stages, error)) (s stage.Stages, err error) {
	changes := f.shares != "" || f.soak != "" || f.pass != "" || f.breach != "" || f.set.Changed("samples")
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
				return s, term.Usagef("--stages 10%,50%,100%", "%q is not a share: %s", text, term.ShareBounds)
			}
			s.Steps = append(s.Steps, stage.Stage{Share: &share, By: first.By, Soak: first.Soak, Samples: first.Samples, Pass: first.Pass, Breach: first.Breach})
		}
	}
	for i := range s.Steps {
		x := &s.Steps[i]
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
	data, err := os.ReadFile(file)
	if err != nil {
		return s, err
	}
	r := &yamlfile.Reader{Tag: "json", MaxWords: 60000, Places: map[string]yamlfile.Place{}}
	r.Read(file, data, &s)
	var faults []error
	for i := range r.Faults {
		faults = append(faults, &r.Faults[i])
	}
	if faults == nil && len(s.Steps) == 0 {
		return s, fmt.Errorf("%s has no steps", file)
	}
	return s, errors.Join(faults...)
}

// stepsOf returns the stages of a restoration, without the first few.
func stepsOf(v *api.Restoration, without int) (s stage.Stages) {
	for _, x := range v.Steps[min(without, len(v.Steps)-1):] {
		s.Steps = append(s.Steps, x.Stage)
	}
	s.Watch, s.Every = v.Watch, v.Every
	_ = s.Unwatched.UnmarshalText([]byte(v.Unwatched)) // else the default applies
	return s
}

// staged is a request to give access back in stages.
type staged struct {
	stageFlags
	restoreFlags
	incident     string
	announcement api.Announcement
}

// restoreInStages starts a restoration of corrections, or of those of an incident.
func (c *command) restoreInStages(ctx context.Context, ids []string, o *staged) (err error) {
	defer func() { err = o.located(err, c.Output) }()
	cl, err := c.Client()
	if err != nil {
		return err
	}
	ask := api.NewRestoration{Incident: o.incident, Reason: o.reason, Announcement: o.announcement, Preview: true}
	if ask.Corrections, err = c.correctionsOf(ctx, cl, ids); err != nil {
		return err
	}
	var would api.Restoration
	try := func() error {
		would = api.Restoration{}
		return cl.Do(ctx, http.MethodPost, "/restorations", nil, ask, &would)
	}
	if ask.Stages, err = o.stages(func() (stage.Stages, error) {
		if err := try(); err != nil {
			return stage.Stages{}, err
		}
		return stepsOf(&would, 0), nil
	}); err != nil {
		return err
	}
	if o.preview || c.Interactive && !o.yes && c.Output != "json" {
		if err := try(); err != nil {
			return err
		} else if c.Output == "json" {
			return c.JSON(&would)
		}
		if c.printWould(&would); o.preview {
			c.Printf("nothing was done\n")
			return nil
		} else if !c.Confirm("Go on?") {
			c.Printf("nothing was done\n")
			return term.Exits(term.ExitFailed, "not confirmed")
		}
	}
	ask.Preview = false
	return c.sendRestoration(ctx, "/restorations"+term.BreakGlassQuery(o.glass), ask, o.wait)
}

// correctionsOf replaces the ids of incidents by those of their corrections in force.
func (c *command) correctionsOf(ctx context.Context, cl *term.Client, args []string) (ids []string, err error) {
	for _, arg := range args {
		for id := range strings.SplitSeq(strings.ToLower(arg), ",") {
			if !strings.HasPrefix(id, "i-") {
				ids = append(ids, id)
				continue
			}
			all, err := cl.Corrections(ctx, false, "")
			if err != nil {
				return nil, err
			}
			own := slices.DeleteFunc(all.Corrections, func(v api.Correction) bool { return v.Incident != id || !v.CurrentStatus.EnforcedOrSuspended() })
			if len(own) == 0 {
				return nil, term.WithHint(errors.New(id+" has no correction in force"), "andon corrections")
			}
			for _, v := range own {
				ids = append(ids, v.ID)
			}
		}
	}
	return ids, nil
}

// printWould prints the preview of a restoration.
func (c *command) printWould(v *api.Restoration) {
	c.Printf("%s would end in %s, from %s\n", strings.Join(v.Corrections, ", "), term.Plural(int64(len(v.Steps)), "stage"), v.Source)
	c.printExpectedTraffic(v)
	c.printConditions(v)
	for i, x := range v.Steps {
		if i == 0 || x.Pass != v.Steps[i-1].Pass || x.Breach != v.Steps[i-1].Breach {
			c.Printf("from stage %d on\n  passes if:   %s\n  breached if: %s\n", i+1, x.Pass, x.Breach)
		}
	}
	c.Printf("a stage that has not passed closes after %s without data or without the control plane\n", v.Unwatched)
	for _, need := range v.Needs {
		c.Printf("stage 1 would wait: %s\n", need)
	}
	for _, w := range v.Warnings {
		c.Printf("warning: %s\n", w)
	}
	switch t := v.Command; {
	case t == nil:
	case t.Problem != nil:
		c.Printf("it would be REFUSED: %s\n", t.Problem.Detail)
	case t.Outcome == "waits":
		c.Printf("%s (%s) would have to approve it first\n", term.Plural(int64(t.Approvals), "other"), term.Either(authority.SetOf(t.Approvers...).Names()))
	}
}
