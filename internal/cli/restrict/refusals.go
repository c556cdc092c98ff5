package restrict

import (
	"context"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/order"
)

// previewPatience is how long a question or a result waits for the preview that it quotes.
const previewPatience = 2 * time.Second

// reportImpact says how much traffic a new correction refuses if that is more than half, and what is unknown about its
// callers. The correction is already applied, and nothing is printed if the preview does not arrive in time.
func (c *command) reportImpact(ctx context.Context, cl *term.Client, d *term.Draft, applied *api.Correction) {
	patience := previewPatience
	if applied.Params.Filter != nil || applied.Params.Detector != "" {
		patience += order.DetectorTestTime
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	p, err := fetchPreview(ctx, cl, d)
	if err != nil {
		return
	}
	c.printCallerCoverage(d, &p)
	if refusals := p.CountRefusals(); refusals.IsWide() && applied.Mode != correction.Shadow {
		c.PrintWarning("This correction refuses most traffic. It would have refused %s.", refusals.Describe())
	}
	for _, w := range p.Warnings {
		if w.Code == "detector_failing" { // Only a preview tests the detector.
			c.PrintWarning("%s", term.Prose(w.Detail))
		}
	}
}

// describeRefusals returns the sentence in which a question states the share of traffic, or "" if that is unknown.
func describeRefusals(p *api.Preview) string {
	refusals := p.CountRefusals()
	if refusals == nil {
		return ""
	}
	return "This would have refused " + refusals.Describe() + "."
}
