package restrict

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// printTrial says what the same command would need or do without --preview, and reports whether it is worth running.
func (c *command) printTrial(t *api.Trial) bool {
	if t == nil { // an earlier control plane does not say
		return true
	}
	who := fmt.Sprintf("%s with the role %s", words.Plural(int64(t.Approvals), "other operator"), words.Either(authority.SetOf(t.Approvers...).Names()))
	due := words.Until(t.Until, c.Now())
	switch {
	case t.Outcome == "refused":
		c.Printf("warning: Andon would refuse this command. %s\n", term.Tidy(t.Problem.Detail))
		if t.Problem.Hint != "" {
			c.Printf("hint: %s\n", term.Tidy(t.Problem.Hint))
		}
		return false
	case t.Outcome == "unchanged":
		c.Printf("This command would have no effect, because the change has already been made.\n")
		return false
	case t.Waiting != "":
		c.Printf("This change is already waiting for approval from %s: andon approvals show %s\n", who, t.Waiting)
	case t.Outcome == "waits":
		c.Printf("This change would first need approval from %s, due %s.\n", who, due)
	case t.Approvals == 0:
		return true
	case t.Then == authority.Stay:
		c.Printf("The correction would apply immediately and need confirmation from %s, due %s. It stays active even if nobody confirms it.\n", who, due)
	default:
		c.Printf("The correction would apply immediately and need confirmation from %s, due %s. It ends if nobody confirms it.\n", who, due)
	}
	if len(t.CanAnswer) > 0 {
		c.Printf("You can ask %s.\n", term.Tidy(words.Either(t.CanAnswer)))
	} else if len(t.ToEnrol) == 0 {
		c.Printf("warning: No other operator has the required role. To add an operator, see: andon operators create --help\n")
	}
	if len(t.ToEnrol) > 0 {
		c.PrintfFor(term.Others, "%s could approve after enrolling with: andon operators enroll\n", term.Tidy(words.Either(t.ToEnrol)))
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
func (c *command) previewChange(cmd *cobra.Command, ids []string, do string, glass bool, body map[string]any) error {
	ctx, proceeds := cmd.Context(), c.Output != "json"
	cl, err := c.Client()
	if err != nil {
		return err
	}
	ask := map[string]any{"do": do}
	maps.Copy(ask, body)
	for i, id := range ids {
		if do == "lift" && len(ids) > 1 {
			ask["also"] = slices.Concat(ids[:i], ids[i+1:])
		}
		path := "/corrections/" + url.PathEscape(id)
		if c.Output == "json" {
			var raw map[string]any
			if err := cl.Do(ctx, http.MethodPost, path+"/preview"+term.BreakGlassQuery(glass), nil, ask, &raw); err != nil {
				return err
			}
			if err := c.JSON(raw); err != nil {
				return err
			}
			continue
		}
		var p api.ChangePreview
		if err := cl.Do(ctx, http.MethodPost, path+"/preview"+term.BreakGlassQuery(glass), nil, ask, &p); err != nil {
			return err
		}
		var v api.Correction
		if err := cl.Do(ctx, http.MethodGet, path, nil, nil, &v); err != nil {
			return err
		}
		s := c.sheet()
		verb := map[string]string{"lift": "lift", "extend": "extend", "share": "change the share of", "except": "exempt callers from"}[do]
		s.line("Preview: %s %s (%s). Nothing has changed.", verb, id, term.Tidy(v.Title()))
		if len(p.With) > 0 {
			s.line("The change also applies to %s, created by the same command.", strings.Join(p.With, ", "))
		}
		s.change(&p, do, c.Now())
		if h := v.Hits; h != nil && p.Now.Reach != nil && p.Now.Reach.Partial() && v.Mode != correction.Shadow {
			s.line("The correction has refused or changed %s %s.", words.Plural(h.Calls, "request"), h.Period())
		}
		if err := s.flush(); err != nil {
			return err
		}
		if c.PrintChanges(p.Changes); do == "lift" && p.Changes == nil { // an earlier control plane does not say
			c.Remaining(ctx, cl, []api.Correction{v})
		}
		proceeds = c.printTrial(p.Command) && proceeds
	}
	if proceeds {
		c.suggestApplying(cmd)
	}
	return nil
}

// change draws what a change does to whom.
func (s *sheet) change(p *api.ChangePreview, do string, now time.Time) {
	r := p.Now.Reach
	if r == nil {
		r = &api.Preview{}
	}
	if p.Status.Scheduled() {
		s.line("The correction has not started, so it affects no callers yet.")
	}
	row := func(label string, n *int64, also string) {
		value := "unknown"
		if n != nil {
			value = r.Qualify(n, words.Number(*n))
		}
		s.line("  %-24s %s  %s", label, value, also)
	}
	switch {
	case p.Next == nil:
		s.line("%s", s.bold("Recent requests under this correction:"))
		row("Affected", r.Requests, "")
		if r.Known(r.Requests) {
			row("  Still restricted", r.Already, s.dim("other corrections refuse them or send them to a fallback model"))
			switch {
			case r.Already == nil:
			case r.Maybe == nil:
				row("  Served again", new(*r.Requests-*r.Already), "")
			default:
				row("  Limited or filtered", r.Maybe, s.dim("other corrections may still refuse them"))
				label := "  Served again, at least"
				if r.Partial() { // the value says so
					label = "  Served again"
				}
				row(label, new(*r.Requests-*r.Already-*r.Maybe), "")
			}
		}
		s.counts(r, row)
		s.parts("ORG", "AFFECTED", r.ByOrg)
		s.dependants(r.Dependants)
	case do == "extend":
		s.line("The correction currently ends %s.", endsAt(&p.Now, now))
		if p.Command == nil || p.Command.Outcome != "refused" {
			s.line("After this change, the correction would end %s.", endsAt(p.Next, now))
			if !p.Next.ReviewBy.Equal(p.Now.ReviewBy) {
				s.line("The next reminder about the correction would be %s.", words.Until(p.Next.ReviewBy, now))
			}
		}
		s.line("%s", s.bold("The correction would continue to affect:"))
		row("Recent requests", r.Requests, "")
		s.counts(r, row)
	case do == "except":
		if p.Next.Reach != nil {
			s.difference(r, p.Next.Reach, false, row)
		}
	default:
		s.line("The correction would go from %s to %s of the callers in scope. It ends %s.", term.Percent(p.Now.Share), term.Percent(p.Next.Share), endsAt(p.Next, now))
		if n := p.Next.Reach; n != nil {
			s.difference(r, n, p.Next.Share > p.Now.Share, row)
		}
	}
	s.describePeriod(&r.Coverage, now)
	s.coverage(&r.Coverage)
	if r.Partial() {
		s.listUnknown(r.Unknown)
	}
}

func (s *sheet) counts(r *api.Preview, row func(label string, n *int64, also string)) {
	row("Users", r.Users, "")
	row("Organizations", r.Orgs, "")
	row("API keys", r.Keys, "")
}

// difference draws who is reached in addition by a larger share, or let go by a smaller.
func (s *sheet) difference(was, then *api.Preview, more bool, row func(label string, n *int64, also string)) {
	title, from, to := "Newly affected:", was, then
	if !more {
		title, from, to = "No longer affected:", then, was
	}
	s.line("%s", s.bold(title))
	for _, x := range []struct {
		label string
		a, b  *int64
	}{{"Recent requests", from.Requests, to.Requests}, {"Users", from.Users, to.Users}, {"Running requests", from.LiveStreams, to.LiveStreams}} {
		if x.a == nil || x.b == nil || was.Partial() || then.Partial() { // the difference of two lower bounds is no bound
			row(x.label, nil, "")
			continue
		}
		n := max(0, *x.b-*x.a)
		row(x.label, &n, s.dim(words.Number(*counted(was, x.label))+" now, "+words.Number(*counted(then, x.label))+" after the change"))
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
	s.parts("ORG", "REQUESTS", orgs)
}

// of is a count by its label in difference.
func counted(p *api.Preview, label string) *int64 {
	return map[string]*int64{"Recent requests": p.Requests, "Users": p.Users, "Running requests": p.LiveStreams}[label]
}
