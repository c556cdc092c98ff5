package restrict

import (
	"context"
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
)

// same is the command that was previewed, as a sentence names it.
const same = "nothing was applied; the same command without --preview "

// trialLines say what becomes of the same command without --preview.
func trialLines(t *api.Trial, now time.Time) []string {
	if t == nil { // an earlier control plane does not say
		return []string{same + "applies it"}
	}
	who := fmt.Sprintf("%d more (%s)", t.Approvals, term.Either(authority.SetOf(t.Approvers...).Names()))
	var can []string
	switch {
	case len(t.CanAnswer) > 0:
		can = append(can, "who could: "+strings.Join(t.CanAnswer, ", "))
	case t.Approvals > 0 && len(t.ToEnrol) == 0:
		can = append(can, "no other operator has such a role: andon operators create --help")
	}
	switch t.Outcome {
	case "refused":
		out := []string{same + "is refused: " + t.Problem.Detail}
		if t.Problem.Hint != "" {
			out = append(out, t.Problem.Hint)
		}
		return out
	case "unchanged":
		return []string{same + "changes nothing: it is so already"}
	case "waits":
		if t.Waiting != "" {
			return append([]string{"nothing was applied; this waits already for " + who + " to agree: andon approvals show " + t.Waiting}, can...)
		}
		return append([]string{same + "asks " + who + " to agree first, due " + term.Until(t.Until, now)}, can...)
	}
	if t.Approvals == 0 {
		return []string{same + "applies it"}
	}
	then := "; else it lapses"
	if t.Then == authority.Stay {
		then = "; it stays in force meanwhile and after"
	}
	return append([]string{same + "applies it at once", "to be ratified by " + who + ", due " + term.Until(t.Until, now) + then}, can...)
}

// printToEnrol names the operators who could agree to a command once they have enrolled.
func printToEnrol(c *term.Command, t *api.Trial) {
	if t != nil && len(t.ToEnrol) > 0 {
		c.PrintfFor(term.Others, "who could once enrolled: %s (they: andon operators enroll)\n", term.Tidy(strings.Join(t.ToEnrol, ", ")))
	}
}

func endsAt(s *api.Standing, now time.Time) string {
	if s.ExpiresAt.IsZero() {
		return "when it is lifted"
	}
	return term.Until(s.ExpiresAt, now) + " (" + s.ExpiresAt.UTC().Format(time.RFC3339) + ")"
}

func addPreview(cmd *cobra.Command, preview *bool) {
	cmd.Flags().BoolVar(preview, "preview", false, "show what would change, apply nothing")
}

// previewChange shows what a change of corrections would do, and applies nothing.
func (c *command) previewChange(ctx context.Context, ids []string, do string, glass bool, body map[string]any) error {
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
		s.line("%s  %s", id, s.bold(term.Words(&v.Correction)))
		if len(p.With) > 0 {
			s.line("with it: %s", strings.Join(p.With, ", "))
		}
		s.line("nothing is applied")
		s.change(&p, do, c.Now())
		if h := v.Hits; h != nil && p.Now.Reach != nil && p.Now.Reach.Partial() && v.Mode != correction.Shadow {
			s.line("%s it has refused or changed %s", h.Period(), term.Plural(h.Calls, "call"))
		}
		if err := s.flush(); err != nil {
			return err
		}
		if c.PrintChanges(p.Changes); do == "lift" && p.Changes == nil { // an earlier control plane does not say
			c.Remaining(ctx, cl, []api.Correction{v})
		}
		for _, line := range trialLines(p.Command, c.Now()) {
			c.Printf("%s\n", term.Tidy(line))
		}
		printToEnrol(c.Command, p.Command)
	}
	return nil
}

// change draws what a change does to whom.
func (s *sheet) change(p *api.ChangePreview, do string, now time.Time) {
	r := p.Now.Reach
	if r == nil {
		r = &api.Preview{}
	}
	s.coverage(&r.Coverage, now)
	s.line("")
	if p.Status.Scheduled() {
		s.line("it has not begun, and reaches nobody yet")
	}
	row := func(label string, n *int64, also string) {
		value := "not known"
		if n != nil {
			value = r.Qualify(n, term.Number(*n))
		}
		s.line("  %-24s %s  %s", label, value, also)
	}
	switch {
	case p.Next == nil:
		s.line("%s", s.bold("of the recorded requests"))
		row("it reaches", r.Requests, "")
		if r.Known(r.Requests) {
			row("  under others, too", r.Already, s.dim("which refuse them or send them to a fallback"))
			switch {
			case r.Already == nil:
			case r.Maybe == nil:
				row("  served again", new(*r.Requests-*r.Already), "")
			default:
				row("  limited or filtered", r.Maybe, s.dim("by others, which may refuse them"))
				label := "  served again, at least"
				if r.Partial() { // the value says so
					label = "  served again"
				}
				row(label, new(*r.Requests-*r.Already-*r.Maybe), "")
			}
		}
		s.counts(r, row)
		s.parts("by org", r.ByOrg)
		s.dependants(r.Dependants)
	case do == "extend":
		s.line("it ends %s", endsAt(&p.Now, now))
		if p.Command == nil || p.Command.Outcome != "refused" {
			s.line("it would end %s", endsAt(p.Next, now))
			if !p.Next.ReviewBy.Equal(p.Now.ReviewBy) {
				s.line("its next review would be %s", term.Until(p.Next.ReviewBy, now))
			}
		}
		s.line("")
		s.line("%s", s.bold("it goes on to reach"))
		row("requests", r.Requests, s.dim("of those recorded"))
		s.counts(r, row)
	case do == "except":
		if p.Next.Reach != nil {
			s.difference(r, p.Next.Reach, false, row)
		}
	default:
		s.line("it reaches %s of the subjects, and would reach %s; it ends %s", term.Percent(p.Now.Share), term.Percent(p.Next.Share), endsAt(p.Next, now))
		if n := p.Next.Reach; n != nil {
			s.difference(r, n, p.Next.Share > p.Now.Share, row)
		}
	}
	if r.Partial() {
		for _, text := range r.Unknown {
			s.line("not known: %s", term.Tidy(text))
		}
	}
	s.line("")
}

func (s *sheet) counts(r *api.Preview, row func(label string, n *int64, also string)) {
	row("users", r.Users, "")
	row("orgs", r.Orgs, "")
	row("keys", r.Keys, "")
}

// difference draws who is reached in addition by a larger share, or let go by a smaller.
func (s *sheet) difference(was, then *api.Preview, more bool, row func(label string, n *int64, also string)) {
	title, from, to := "reached in addition", was, then
	if !more {
		title, from, to = "reached no more", then, was
	}
	s.line("")
	s.line("%s", s.bold(title))
	for _, x := range []struct {
		label string
		a, b  *int64
	}{{"requests", from.Requests, to.Requests}, {"users", from.Users, to.Users}, {"running now", from.LiveStreams, to.LiveStreams}} {
		if x.a == nil || x.b == nil || was.Partial() || then.Partial() { // the difference of two lower bounds is no bound
			row(x.label, nil, "")
			continue
		}
		n := max(0, *x.b-*x.a)
		row(x.label, &n, s.dim(term.Number(*counted(was, x.label))+" now, "+term.Number(*counted(then, x.label))+" then"))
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
	s.parts("by org", orgs)
}

// of is a count by its label in difference.
func counted(p *api.Preview, label string) *int64 {
	return map[string]*int64{"requests": p.Requests, "users": p.Users, "running now": p.LiveStreams}[label]
}
