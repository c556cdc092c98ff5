package restrict

import (
	"context"
	"net/http"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
)

// line says in one line how much of the recorded traffic is known well enough to tell
// whether a correction reaches it; "" if the control plane does not say.
func coverageLine(v *api.Coverage) string {
	if v.Basis == "" {
		return ""
	}
	if v.Recorded == 0 {
		return "coverage: no traffic is recorded yet, so it is not known how much this reaches"
	}
	var unknown, known []string
	for _, d := range v.Dimensions {
		name := strings.ReplaceAll(d.Dimension, "_", " ")
		if d.Unknown == 0 {
			known = append(known, name)
			continue
		}
		unknown = append(unknown, name+" unknown for "+term.Percent(d.Share)+" ("+rules[d.Rule]+")")
	}
	text := "coverage: " + term.Number(v.Recorded) + " recorded requests"
	if len(unknown) > 0 {
		text += ", " + strings.Join(unknown, ", ")
	}
	if len(known) > 0 {
		text += ", " + strings.Join(known, ", ") + " known for all"
	}
	if v.Answered < v.Points {
		text += "; " + term.Plural(int64(v.Points-v.Answered), "connected gateway") + " did not answer"
	}
	return term.Tidy(text)
}

// covered says how much of the traffic is known to a correction that was just made and
// rests on who calls, or counts by it. It adds to what was done, and is left out where nobody answers
// in time.
func (c *command) covered(ctx context.Context, cl *term.Client, d *term.Draft) {
	per, _ := d.Params["per"].(string)
	if counts := (&correction.Params{Per: per}).PerCaller() != ""; !counts && !restsOnCallers(&d.Scope) && (d.Except == nil || !restsOnCallers(d.Except)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var p api.Preview
	if err := cl.Do(ctx, http.MethodPost, "/corrections/preview", nil, d, &p); err != nil {
		return
	}
	if known := coverageLine(&p.Coverage); known != "" {
		c.Printf("%s\n", known)
	}
	if p.Reached != nil && *p.Reached == 0 && p.Undecided != nil && *p.Undecided == 0 && p.Coverage.Recorded > 0 && d.Scope.Sessions == nil { // recorded calls have no sessions
		c.Printf("none of these requests is reached: is every name right?\n")
	}
}

// restsOnCallers says whether a scope asks for anything but models and tools.
func restsOnCallers(s *correction.Scope) bool {
	return !s.HasOnly(correction.DimModels|correction.DimTools) || len(s.Or) > 0
}
