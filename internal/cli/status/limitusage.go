package status

import (
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/lib/words"
)

// printUsage prints how much of a limit is used, and by whom.
func (p correctionPage) printUsage() {
	usage, params := p.v.Usage, &p.v.Params
	if usage == nil {
		return
	}
	p.row("Used", usage.Describe(*params))
	if usage.Callers > 1 {
		for _, caller := range usage.Fullest {
			text := caller.Name + ": " + api.FormatLimitUse(params, caller.Used)
			if caller.IsExhausted {
				text += " (used up)"
			}
			p.row("Caller", text)
		}
		if usage.Exhausted > 0 {
			p.row("Used up for", words.Plural(int64(usage.Exhausted), "caller"))
		}
	}
	if usage.Incomplete != "" {
		p.row("Incomplete", "The callers may have used more, because "+usage.Incomplete+".")
	}
	if p.v.IsBudget() {
		p.row("Starts again", usage.ResetsAt.UTC().Format(time.RFC3339)+" ("+words.Until(usage.ResetsAt, p.now)+")")
	}
	if usage.Exhausted > 0 && params.Window > 0 || p.v.IsBudget() && usage.Used >= limitalert.WarningShare*usage.Limit {
		p.textRow("To raise it", term.TextOf(limitalert.SuggestRaise(&p.v.Correction, usage.Used)))
	}
}
