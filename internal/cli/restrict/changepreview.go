package restrict

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// printTrial says what the same command would need or do without --preview, and reports whether it is worth running.
func (c *command) printTrial(t *api.Trial) bool {
	if t == nil {
		return true
	}
	who := fmt.Sprintf("%s with the role %s", words.Plural(int64(t.Approvals), "other operator"), words.Either(authority.SetOf(t.Approvers...).Names()))
	due := words.Until(t.Until, c.Now())
	switch {
	case t.Outcome == "refused":
		c.PrintWarning("Andon would refuse this command. %s", term.Prose(term.Tidy(t.Problem.Detail)))
		if t.Problem.Hint != "" {
			c.PrintHint("%s", term.Prose(term.Tidy(t.Problem.Hint)))
		}
		return false
	case t.Outcome == "unchanged":
		c.Printf("This command would have no effect, because the change has already been made.\n")
		return false
	case t.Waiting != "":
		c.Printf("This change is already waiting for approval from %s: %s\n", who, words.ShowApproval.On(t.Waiting))
	case t.Outcome == "waits":
		c.Printf("This change would first need approval from %s, due %s.\n", who, due)
	case t.Approvals == 0:
		return true
	case t.Then == authority.Stay:
		c.Printf("The correction would apply immediately and need confirmation from %s, due %s. It stays active even if nobody confirms it.\n", who, due)
	default:
		c.Printf("The correction would apply immediately and need confirmation from %s, due %s. It ends if nobody confirms it.\n", who, due)
	}
	if t.Excluded != nil {
		c.WarnOfExclusion(t.Excluded)
	} else if len(t.CanAnswer) > 0 {
		c.Printf("You can ask %s.\n", term.Tidy(words.Either(t.CanAnswer)))
	} else if len(t.ToEnrol) == 0 {
		c.PrintWarning("No other operator has the required role. To add an operator, see: %s", createOperator.With("--help"))
	}
	if len(t.ToEnrol) > 0 {
		c.PrintfFor(term.Others, "%s could approve after enrolling with: %s\n", term.Tidy(words.Either(t.ToEnrol)), term.EnrollOperator.With())
	}
	return t.Waiting == ""
}

func endsAt(s *api.Standing, now time.Time) string {
	if s.ExpiresAt.IsZero() {
		return "when it is lifted"
	}
	return words.Until(s.ExpiresAt, now) + " (" + s.ExpiresAt.UTC().Format(time.RFC3339) + ")"
}

func addPreview(cmd *cobra.Command, preview *bool) {
	cmd.Flags().BoolVar(preview, "preview", false, "show the impact of the change without applying it")
}

// previewChange shows what a change of corrections would do, and applies nothing.
func (c *command) previewChange(cmd *cobra.Command, ids []string, ask api.ChangeAsk, glass bool) error {
	ctx := cmd.Context()
	cl, err := c.Client()
	if err != nil {
		return err
	}
	proceeds := c.Output != "json"
	var lockout *api.Warning
	for i, id := range ids {
		if ask.Do == "lift" {
			ask.Also = slices.Concat(ids[:i], ids[i+1:])
		}
		request := ops.Send(ops.PreviewChange, ask, id).WithFlag("break_glass", glass)
		if c.Output == "json" {
			if err := c.printSortedJSON(ctx, cl, request.Message); err != nil {
				return err
			}
			continue
		}
		p, err := term.Do(ctx, cl, request)
		if err != nil {
			return err
		}
		if err := c.printChangePreview(ctx, cl, id, ask.Do, &p); err != nil {
			return err
		}
		keepsPin := p.Now.Reach != nil && slices.ContainsFunc(p.Now.Reach.Warnings, func(w api.Warning) bool { return w.Code == api.MistakeAliasNotMoved })
		proceeds = c.printTrial(p.Command) && proceeds && !keepsPin
		if ask.Do == "lift" {
			lockout = cmp.Or(lockout, findLockout(&p))
		}
	}
	switch {
	case lockout != nil:
		c.PrintNext(lockout.Action)
	case proceeds:
		c.suggestApplying(cmd)
	}
	return nil
}

// findLockout returns the warning that a stop would refuse the callers of a lifted pin, or nil.
func findLockout(p *api.ChangePreview) *api.Warning {
	if p.Now.Reach == nil {
		return nil
	}
	for _, w := range p.Now.Reach.Warnings {
		if w.Code == api.WarningNameCovered {
			return &w
		}
	}
	return nil
}

// changePhrases has the words for each value of api.ChangeAsk.Do.
var changePhrases = map[string]string{"lift": "lift", "extend": "extend", "share": "change the share of", "except": "exempt callers from",
	"level": "change the level of"}

// printChangePreview prints the preview for one correction.
func (c *command) printChangePreview(ctx context.Context, cl *term.Client, id, do string, p *api.ChangePreview) error {
	v, err := fetchCorrection(ctx, cl, id)
	if err != nil {
		return err
	}
	c.Printf("Preview: %s %s (%s). Nothing has changed.\n", changePhrases[do], id, term.Tidy(v.Title()))
	if len(p.With) > 0 {
		c.Printf("The change also applies to %s, created by the same command.\n", strings.Join(p.With, ", "))
	}
	c.printChangeImpact(p, do, c.Now())
	if h := v.Hits; h != nil && p.Now.Reach != nil && p.Now.Reach.Partial() && v.Mode != correction.Shadow {
		c.Printf("The correction has refused or changed %s %s.\n", words.Plural(h.Calls, "request"), h.Period())
	}
	c.PrintChanges(p.Changes)
	if do == "lift" && p.Now.Reach != nil {
		for _, w := range p.Now.Reach.Warnings {
			c.PrintWarning("%s", term.Prose(w.Detail))
		}
	}
	return nil
}

// printChangeImpact prints what a change does to whom.
func (c *command) printChangeImpact(p *api.ChangePreview, do string, now time.Time) {
	r := p.Now.Reach
	if r == nil {
		r = &api.Preview{}
	}
	if p.Status.Scheduled() {
		c.Printf("The correction has not started, so it affects no callers yet.\n")
	}
	if p.Next == nil && r.OtherTraffic != "" { // Previews cannot count the past requests of an agent.
		if text := term.Sessions(r.Sessions, r.MoreSessions); text != "" {
			c.Printf("Agent sessions: %s\n", term.Tidy(text))
		}
		return
	}
	row := func(label string, n *int64, remark term.Faint) {
		value := "unknown"
		if n != nil {
			value = r.Qualify(n, words.Number(*n))
		}
		c.Printf("  %-24s %s\n", label, term.JoinTexts("  ", term.TextOf(value), term.Textf("%s", remark)))
	}
	switch {
	case p.Next == nil:
		c.Printf("%s\n", term.Heading("Recent requests in this correction's scope:"))
		row("Affected", r.Requests, "")
		if r.Known(r.Requests) {
			if r.Already == nil || *r.Already > 0 || r.Partial() {
				row("  Still restricted", r.Already, "other corrections refuse them or send them to a fallback model")
			}
			switch {
			case r.Already == nil:
			case r.Maybe == nil:
				row("  Served again", new(*r.Requests-*r.Already), "")
			default:
				row("  Limited or filtered", r.Maybe, "other corrections may still refuse them")
				label := "  Served again, at least"
				if r.Partial() { // the value says so
					label = "  Served again"
				}
				row(label, new(*r.Requests-*r.Already-*r.Maybe), "")
			}
		}
		c.printCountRows(r, row)
		c.printCustomers(r, "AFFECTED")
	case do == "extend":
		c.Printf("The correction currently ends %s.\n", endsAt(&p.Now, now))
		if p.Command == nil || p.Command.Outcome != "refused" {
			c.Printf("After this change, the correction would end %s.\n", endsAt(p.Next, now))
			if !p.Next.ReviewBy.Equal(p.Now.ReviewBy) {
				c.Printf("The next reminder about the correction would be %s.\n", words.Until(p.Next.ReviewBy, now))
			}
		}
		c.Printf("%s\n", term.Heading("The correction would continue to affect:"))
		row("Recent requests", r.Requests, "")
		c.printCountRows(r, row)
	case do == "level":
		c.Printf("%s\n", term.Heading("The stop would continue to affect:"))
		row("Recent requests", r.Requests, "")
		c.printCountRows(r, row)
		for _, w := range r.Warnings {
			c.PrintWarning("%s", w.Detail)
		}
	case do == "except":
		if p.Next.Reach != nil {
			c.printDifference(r, p.Next.Reach, false, row)
		}
	default:
		c.Printf("The correction would go from %s to %s of the callers in scope. It ends %s.\n", term.Percent(p.Now.Share), term.Percent(p.Next.Share), endsAt(p.Next, now))
		if n := p.Next.Reach; n != nil {
			c.printDifference(r, n, p.Next.Share > p.Now.Share, row)
		}
	}
	c.printPeriod(&r.Coverage, now)
	c.printCoverage(&r.Coverage)
	if r.Partial() {
		c.printUnknown(r.Unknown)
	}
}

func (c *command) printCountRows(r *api.Preview, row func(label string, n *int64, remark term.Faint)) {
	row("Users", r.Users, "")
	row("Organizations", r.Orgs, "")
	row("API keys", r.Keys, "")
}

// printDifference prints who is reached in addition by a larger share, or let go by a smaller.
func (c *command) printDifference(was, then *api.Preview, more bool, row func(label string, n *int64, remark term.Faint)) {
	title, from, to := "Newly affected:", was, then
	if !more {
		title, from, to = "No longer affected:", then, was
	}
	c.Printf("%s\n", term.Heading(title))
	for _, x := range []struct {
		label string
		a, b  *int64
	}{{"Recent requests", from.Requests, to.Requests}, {"Users", from.Users, to.Users}, {"Running requests", from.LiveStreams, to.LiveStreams}} {
		if x.a == nil || x.b == nil || was.Partial() || then.Partial() { // the difference of two lower bounds is no bound
			row(x.label, nil, "")
			continue
		}
		n := max(0, *x.b-*x.a)
		row(x.label, &n, term.Faint(words.Number(*counted(was, x.label))+" now, "+words.Number(*counted(then, x.label))+" after the change"))
	}
	var orgs []api.Reach
	for _, o := range to.ByOrg {
		if i := slices.IndexFunc(from.ByOrg, func(f api.Reach) bool { return f.Name == o.Name }); i >= 0 {
			o.Requests -= from.ByOrg[i].Requests
			o.Share -= from.ByOrg[i].Share
		}
		if o.Requests > 0 {
			orgs = append(orgs, o)
		}
	}
	c.printShares("ORG", "REQUESTS", orgs)
}

// counted returns a count by its label in printDifference.
func counted(p *api.Preview, label string) *int64 {
	return map[string]*int64{"Recent requests": p.Requests, "Users": p.Users, "Running requests": p.LiveStreams}[label]
}
