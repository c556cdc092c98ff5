package restrict

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// promptPreviewTime bounds a preview that the operator has not asked for. It takes several rounds with the gateways.
const promptPreviewTime = 10 * time.Second

// systemPromptLimit says what a filter for similar prompts does not see.
const systemPromptLimit = "System prompts are not checked."

// promptFlags are the flags of a filter for similar prompts that are not part of the stored filter.
type promptFlags struct {
	textFile string
	common   bool
}

func (p *promptFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.textFile, "text-file", "", "match the prompt in this `file` (- for standard input) and close variants")
	cmd.Flags().BoolVar(&p.common, "common", false, "with --like or --text-file: also match variants of text that is common for the API key")
	term.MustNotBeEmpty(cmd, "text-file")
}

// applyTo checks the flags against a filter, and marks a filter that starts from a text.
func (p *promptFlags) applyTo(f *correction.Filter) error {
	switch {
	case p.textFile != "" && f.Like != "":
		return term.Usagef("", "A filter can start from only one thing. Pass either --like or --text-file.")
	case p.common && p.textFile == "" && f.Like == "":
		return term.Usagef("Add --like ID or --text-file FILE.", "--common applies only to a filter for similar prompts.")
	case p.common && f.Exact:
		return term.Usagef("", "--common matches variants, and --exact matches only identical prompts. Use only one of them.")
	case p.textFile != "":
		f.Like = correction.LikeText
	}
	return nil
}

// readPromptOptions returns what the flags add to a request.
func (c *command) readPromptOptions(p promptFlags) (options api.PromptOptions, err error) {
	options.Common = p.common
	if p.textFile != "" {
		options.Text, err = c.ReadPromptFile(p.textFile)
	}
	return options, err
}

// confirmPromptFilter asks the operator at a terminal before a filter matches less than they expect. It reports whether
// to go on.
func (c *command) confirmPromptFilter(ctx context.Context, cl *term.Client, d *term.Draft, yes bool) bool {
	f, _ := d.Params["filter"].(correction.Filter)
	if yes || !c.Interactive || c.Output == "json" || !f.UsesFingerprint() || f.Exact {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, promptPreviewTime)
	defer cancel()
	d.Prompt.AsPreviewed = true
	p, err := fetchPreview(ctx, cl, d)
	if err != nil || p.Prompt == nil {
		return true // The command itself reports the error, or warns.
	}
	if p.Prompt.OffersCommon() && c.confirmCommonText(p.Prompt) {
		d.Prompt.Common = true
		return true
	}
	if !p.Prompt.Exact {
		return true
	}
	for _, w := range p.Warnings {
		if w.Code == "fingerprint" {
			c.Eprintf("%s\n", term.Tidy(w.Detail))
		}
	}
	return c.Confirm("Filter only exact copies? A prompt with any edit will pass.")
}

// confirmCommonText asks whether a filter should match variants of common text.
func (c *command) confirmCommonText(p *api.PromptPreview) bool {
	c.Eprintf("This prompt has text that is %s, so it may be the application's own template.\n", term.Tidy(p.Common.DescribeShare()))
	if m := p.CommonMatches; m != nil {
		c.Eprintf("With variants of that text: %s\n", m.Describe())
	}
	return c.Confirm("Block variants anyway? If not, the filter ignores that text.")
}

// addCommonFlag returns the typed command with --common, and without --preview.
func (c *command) addCommonFlag(cmd *cobra.Command) *words.Action {
	at := slices.Index(c.Args, "--")
	if at < 0 {
		at = len(c.Args)
	}
	return term.RepeatCommand(cmd, slices.Concat(c.Args[:at], []string{"--common"}, c.Args[at:]), nil, "preview")
}

// offerCommonText ends the preview of a filter that leaves out common text, with a command for each choice.
func (c *command) offerCommonText(cmd *cobra.Command, p *api.PromptPreview) {
	if p.CommonMatches != nil {
		c.Printf("With variants of that text: %s\n", p.CommonMatches.Describe())
	}
	if !p.Common.Suggested {
		c.PrintHint("To block variants anyway: %s", c.addCommonFlag(cmd))
		c.suggestApplying(cmd)
		return
	}
	narrow := "To ignore that text"
	if p.Exact {
		narrow = "To block identical prompts only"
	}
	c.PrintHint("%s: %s", narrow, term.RepeatCommand(cmd, c.Args, nil, "preview"))
	c.PrintStep(&api.Step{Says: "Block variants anyway, if these requests are abusive", Action: c.addCommonFlag(cmd)}, "")
}

// explainPromptFilter says what a new filter for a prompt does not match. withCommon is the same command with --common.
func (c *command) explainPromptFilter(v *api.Correction, withCommon *words.Action) {
	if v.Params.Filter.UsesFingerprint() {
		c.Printf("%s\n", systemPromptLimit)
	}
	if slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == api.WarningCommonText }) {
		c.PrintHint("To block variants anyway: %s", withCommon)
	}
}
